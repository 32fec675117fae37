# Drains a server of an HAProxy: it gets no new sessions, and its open sessions continue.
#
# It refuses to drain the last server of the backend that takes traffic, unless `last` is true. Nothing happens then.
#
# Idempotent: yes.
# Probe:      the server's state is `drain`.
# Undo:       sets the state `ready`, whatever the state was before. If people also set it by hand, write your own step and
#             undo.
# Traps:      `haproxy-wait-idle` waits for the open sessions to end, and `haproxy-maint` cuts them.
#             A drained server that fails its health check shows as down. Agents before 0.4 drain the last server too.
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
