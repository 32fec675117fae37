# Gives a server a share of its usual traffic on several HAProxys: one stage of a shift. At 0 %, the server is drained.
#
#     - name: half
#       region: north
#       uses: haproxy-shift
#       with: {balancers: [10.0.1.2:9999, 10.0.2.2:9999], server: app/east, percent: 50}
#
# It asks all balancers before it changes one, and refuses to drain the last server that takes traffic. A smaller share never
# brings a drained server back. If a balancer refuses the change, the others get the share `before` again.
#
# With `regions`, it moves all servers that have the region in their name, such as `east1` or `app-east-2`, and backup servers do
# not count. At 0 %, they go into maintenance, so that sticky clients leave, and their connections are closed after `grace`. They return
# only after passing their health checks. Under a static algorithm, every share above 0 is 100 %.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      every balancer could make the change, and its socket has the level `admin`.
# Undo:       sets the share `before`.
# Traps:      a share is a percentage of the configured weight. If that is below 10, all weights of the backend are multiplied until
#             the share is 0 or 100 again, which replaces weights that were set by hand. Static algorithms (`static-rr`, or
#             `hash-type map-based`) refuse stages of a single server. A reload brings the configured weights and states back.
#             Agents before 0.5 need socat, and refuse `regions`.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-shift
  description: Gives a server a share of its usual traffic on several HAProxys.
spec:
  params:
    balancers: {type: list, pattern: '\S+', description: "The stats sockets with level `admin`: paths, or `HOST:PORT`."}
    server: {type: string, pattern: "[A-Za-z0-9_.:-]+/[A-Za-z0-9_.:-]+", description: "`BACKEND/SERVER`, or with `regions`, `BACKEND/REGION`."}
    percent: {type: integer, min: 0, max: 100, description: "Its share from now on."}
    before: {type: integer, min: 0, max: 100, default: "100", description: "Its share until now."}
    all: {type: boolean, default: "true", description: "Whether all balancers must answer. If not, one is enough, and the others stay as they are."}
    skip-silent: {type: boolean, default: "false", description: "Whether a balancer that does not answer is left out. One must answer."}
    regions: {type: list, pattern: "[a-z0-9-]+", default: "", description: "All regions of the backend."}
    grace: {type: integer, min: 0, max: 90, default: "30", description: "With `regions`: how many seconds connections get to end, and servers to become healthy."}
  idempotent: true
  strict: true
  noEffect: [75]
  command:
    - sh
    - -fuc
    - &shift !include haproxy-shift.sh
    - haproxy-shift
    - ${params.balancers}
    - ${params.server}
    - ${params.percent}
    - ${params.before}
    - ${params.all}
    - do
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  ready:
    command: [sh, -fuc, *shift, haproxy-shift, "${params.balancers}", "${params.server}", "${params.percent}", "${params.before}", "${params.all}", ready]
  timeout: 2m
  estimate: 1s
  undo:
    idempotent: true
    strict: true
    # A balancer that is gone must not keep the others from moving back.
    command: [sh, -fuc, *shift, haproxy-shift, "${params.balancers}", "${params.server}", "${params.before}", "${params.percent}", "false", undo]
    retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
    timeout: 2m
