# Takes a server out of an HAProxy at once: its sessions are cut, and it gets neither traffic nor health checks.
#
# Idempotent: yes.
# Probe:      the server's state is `maint`.
# Undo:       sets the state `ready`, whatever the state was before. If people also set it by hand, write your own step and
#             undo.
# Traps:      a reload of HAProxy brings the server back, so change the configuration too.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-maint
  description: Takes a server out of an HAProxy at once.
spec:
  params:
    socket: {type: string, description: "The stats socket with level `admin`: a path, or `HOST:PORT`."}
    server: {type: string, pattern: "[^/ ;]+/[^/ ;]+", description: "`BACKEND/SERVER`."}
  idempotent: true
  haproxy: {socket: "${params.socket}", servers: ["${params.server}"], state: maint, cutSessions: true}
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: true
    haproxy: {socket: "${params.socket}", servers: ["${params.server}"], state: ready}
    retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
