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
        - |
          for value; do case $value in *[\;!\\[:cntrl:]]* | "$${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
          case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
          # Every server: backend, name, waiting now and at most, sessions now, and more.
          said=$(echo "show stat -1 4 -1" | socat -t5 - "$at") || exit 2
          found=$(printf '%s\n' "$said" | awk -F, -v server="$2" '$1 "/" $2 == server { print $3 + $5 }')
          [ -n "$found" ] || { echo "HAProxy has no server $2" >&2; exit 2; }
          [ "$found" = 0 ] || { echo "$2 has $found sessions" >&2; exit 1; }
        - haproxy-wait-idle
        - ${params.socket}
        - ${params.server}
    every: 1s
  timeout: 30m
  estimate: 1m
