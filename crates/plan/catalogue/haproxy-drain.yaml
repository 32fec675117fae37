# Takes a server out of an HAProxy gently: no new sessions come to it, those that are there go on.
#
# It refuses to drain the last server of the backend that takes traffic, unless `last` is true. Nothing happens then.
#
# Idempotent: yes.
# Probe:      the server's administrative state, which is always asked.
# Undo:       sets it to `ready`, whatever it was before: HAProxy keeps no note of that. Where somebody may have
#             set it by hand, write the step out with an undo of its own.
# Traps:      `haproxy-wait-idle` waits for those. Sessions that never end keep it busy; `haproxy-maint` cuts them. A drained server that is checked and fails shows as down.
#             Agents before 0.4 drain the last server too.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-drain
  description: Takes a server out of an HAProxy gently.
spec:
  params:
    socket: {type: string, description: "The stats socket with level `admin`: a path, or `HOST:PORT`."}
    server: {type: string, pattern: "[^/ ;]+/[^/ ;]+", description: "`BACKEND/SERVER`."}
    last: {type: boolean, default: "false", description: "Whether it may be the last server that takes traffic."}
  idempotent: true
  haproxy: {socket: "${params.socket}", servers: ["${params.server}"], state: drain, last: "${params.last}"}
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: true
    haproxy: {socket: "${params.socket}", servers: ["${params.server}"], state: ready}
    retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
