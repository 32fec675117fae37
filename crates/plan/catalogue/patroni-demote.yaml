# Turns a primary Patroni cluster into a standby cluster of another one. Pass the output `position` to `patroni-promote`, so
# that no commit is lost:
#
#     - name: demote
#       region: ${params.from}
#       uses: patroni-demote
#       with: {url: "http://pg.${params.from}.shop:8008", leader: "http://pg.${params.to}.shop:8008", authorization: env:PATRONI_AUTHORIZATION}
#     - name: promote
#       needs: [demote]
#       region: ${params.to}
#       uses: patroni-promote
#       with: {url: "http://pg.${params.to}.shop:8008", authorization: env:PATRONI_AUTHORIZATION, position: "${steps.demote.outputs.position:-lost}"}
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      Patroni is not in maintenance mode, and lets the agent change its configuration. The check sends an empty change.
# Undo:       makes the cluster the primary again. It refuses if the other cluster is a primary, or does not answer.
# Traps:      the clusters must reach each other, because the other one fetches the last log only after the demotion.
#             Patroni's `/standby-leader` reports success too early. The step waits until PostgreSQL has replayed its own log.
#             It refuses if both clusters are primaries with the same timeline number, because Patroni would skip the rewind.
#             `url` and `leader` must each reach the leader of their cluster. The agent's host needs `curl`.
# Tested:     against Patroni 3.0.2 and 4.1.5 with PostgreSQL 15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: patroni-demote
  description: Makes the Patroni cluster with the primary a standby cluster of another one.
spec:
  params:
    url: {type: string, pattern: "https?://[^/]+", description: "Patroni's REST API."}
    leader: {type: string, pattern: "https?://[^/]+", description: "The REST API of the cluster that is followed afterwards. Its PostgreSQL has the same host name."}
    port: {type: integer, min: 1, max: 65535, default: "5432", description: "The port of that PostgreSQL."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
  outputs:
    position: Where the log of the old primary ends, in bytes.
  idempotent: true
  strict: true
  command:
    run:
      - sh
      - -euc
      - !include patroni-demote.sh
      - patroni-demote
      - ${params.url}
      - ${params.leader}
      - ${params.port}
    secrets: {AUTHORIZATION: "${params.authorization}"}
  noEffect: [75]
  retry: {attempts: 3, backoff: 1s, maxBackoff: 5s}
  ready:
    command:
      run:
        - sh
        - -euc
        - !include patroni-demote.ready.sh
        - patroni-demote
        - ${params.url}
      secrets: {AUTHORIZATION: "${params.authorization}"}
  timeout: 2m
  estimate: 5s
  undo:
    idempotent: true
    command:
      run:
        - sh
        - -euc
        - !include patroni-demote.undo.sh
        - patroni-demote
        - ${params.url}
        - ${params.leader}
      secrets: {AUTHORIZATION: "${params.authorization}"}
    timeout: 1m
