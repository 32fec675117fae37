# Sets the weights of servers of an HAProxy, so that traffic moves by degrees:
#
#     - name: a-tenth
#       region: ${params.to}
#       uses: haproxy-weight
#       with: {socket: /run/haproxy/admin.sock, weights: "app/east=90,app/west=10"}
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      every server has its weight.
# Ready:      HAProxy has the servers, and the socket has the level `admin`.
# Undo:       restores the weights in the output `before`, except those that someone else has changed since.
# Traps:      a repeated attempt cannot know the earlier weights, and assumes the configured ones. With several stages, set
#             `before`.
#             A server with weight 0 still gets persistent sessions.
#             Static algorithms (`static-rr`, `hash-type map-based`) accept only 0 and the configured weight.
#             A reload restores the configured weights. The agent's host needs `socat`.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-weight
  description: Sets the weights of servers of an HAProxy, to move traffic by degrees.
spec:
  params:
    socket: {type: string, description: "The stats socket with level `admin`: a path, or `HOST:PORT`."}
    weights: {type: string, pattern: "[^/ ;,=]+/[^/ ;,=]+=[0-9]{1,3}(,[^/ ;,=]+/[^/ ;,=]+=[0-9]{1,3})*", description: "`BACKEND/SERVER=WEIGHT`, several with commas; 0 to 256."}
    before: {type: string, default: "", description: "What an undo sets, in the same form. Without it, what the step has found."}
  outputs:
    before: The weights before.
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - !include haproxy-weight.sh
    - haproxy-weight
    - ${params.socket}
    - ${params.weights}
    - ${params.before}
  probe:
    command:
      - sh
      - -uc
      - !include haproxy-weight.probe.sh
      - haproxy-weight
      - ${params.socket}
      - ${params.weights}
    timeout: 30s
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  ready:
    command:
      - sh
      - -uc
      - !include haproxy-weight.ready.sh
      - haproxy-weight
      - ${params.socket}
      - ${params.weights}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include haproxy-weight.undo.sh
      - haproxy-weight
      - ${params.socket}
      - ${params.weights}
      - ${steps.haproxy-weight.outputs.before:-}
    retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
