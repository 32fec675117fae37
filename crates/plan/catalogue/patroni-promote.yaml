# Promotes a Patroni standby cluster, and waits until PostgreSQL takes writes. Run it after `patroni-demote` or, if the old
# primary is lost, after a step that isolates it.
#
# Idempotent: no. Patroni keeps the change and may act on it later, so an attempt that has not succeeded can still promote.
# Probe:      PostgreSQL takes writes within 20 seconds. It says no only while the configuration still has `standby_cluster`. If
#             the step is in doubt, read Patroni's log, and promote no other cluster.
# Ready:      Patroni is not in maintenance mode, and lets the agent change its configuration. The check sends an empty change.
# Undo:       none. To go back, use `patroni-demote` once another cluster can take over.
# Traps:      with `position: lost`, the step also clears `synchronous_standby_names`, or commits would wait for the lost
#             region. Set it again once there is a standby. It refuses if another member has more WAL than the leader.
#             `url` must reach the leader of the cluster. The agent's host needs `curl`.
# Tested:     against Patroni 3.0.2 and 4.1.5 with PostgreSQL 15; kills and rights against 3.0.2.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: patroni-promote
  description: Promotes a Patroni standby cluster, once it has all of the old primary's log.
spec:
  params:
    url: {type: string, pattern: "https?://[^/]+", description: "Patroni's REST API."}
    position: {type: string, pattern: "[0-9]+|lost", description: "What must have been replayed before, as `patroni-demote` says it; `lost` if the old primary is lost."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
  idempotent: false
  command:
    run:
      - sh
      - -euc
      - &script !include patroni-promote.sh
      - patroni-promote
      - ${params.url}
      - ${params.position}
    secrets: {AUTHORIZATION: "${params.authorization}"}
  noEffect: [75]
  probe:
    command: [sh, -uc, *script, probe, "${params.url}", ""]
    timeout: 1m
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  ready:
    command:
      run:
        - sh
        - -euc
        - !include patroni-promote.ready.sh
        - patroni-promote
        - ${params.url}
      secrets: {AUTHORIZATION: "${params.authorization}"}
  timeout: 2m
  estimate: 2s
