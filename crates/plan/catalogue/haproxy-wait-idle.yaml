# Waits until a server of an HAProxy has no sessions left, and none that wait for it. After `haproxy-drain` it can then be stopped without
# cutting anybody off.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      a server that still takes new sessions can be idle for a moment: drain it first. Sessions that never end, such as those of
#             connection pools, keep the step waiting until its timeout; `haproxy-maint` cuts them. The agent's host needs `socat`.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-wait-idle
  description: Waits until a server of an HAProxy has no sessions left.
spec:
  params:
    socket: {type: string, description: "The stats socket: a path, or `HOST:PORT`."}
    server: {type: string, pattern: "[^/ ;,]+/[^/ ;,]+", description: "`BACKEND/SERVER`."}
  wait:
    until:
      command:
        - sh
        - -uc
        - !include haproxy-wait-idle.wait.sh
        - haproxy-wait-idle
        - ${params.socket}
        - ${params.server}
    every: 1s
  timeout: 30m
  estimate: 1m
