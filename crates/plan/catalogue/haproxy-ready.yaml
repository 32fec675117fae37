# Puts a server of an HAProxy into service. It gets traffic as soon as its health checks pass.
#
# Idempotent: yes.
# Probe:      the server's state is `ready`.
# Undo:       sets the state `maint`, whatever the state was before. If people also set it by hand, write your own step and
#             undo.
# Traps:      the server may still be down. `haproxy-wait-up` waits for its health checks.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-ready
  description: Takes a server into an HAProxy.
spec:
  params:
    socket: {type: string, description: "The stats socket with level `admin`: a path, or `HOST:PORT`."}
    server: {type: string, pattern: "[^/ ;]+/[^/ ;]+", description: "`BACKEND/SERVER`."}
  idempotent: true
  haproxy: {socket: "${params.socket}", servers: ["${params.server}"], state: ready}
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: true
    haproxy: {socket: "${params.socket}", servers: ["${params.server}"], state: maint}
    retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
