# Deletes the data of a Patroni standby cluster's leader, and waits until Patroni runs a new copy. Use it for an old primary that was
# lost. Patroni needs a method with `no_leader` in `standby_cluster.create_replica_methods`.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      Patroni answers, and the agent may rename and delete the data directory. If a server runs, that must exist.
# Undo:       none: the data are gone.
# Traps:      `pg_rewind` cannot replace this step. A restarted primary and its promoted standby can have the same timeline
#             number, and pg_rewind then misses that they differ.
#             PostgreSQL's files in a linked `pg_wal` and in tablespaces are deleted too. The data directory must not be a mount
#             point.
#             Patroni repeats a copy that fails, and the step keeps waiting: read Patroni's log. Another attempt copies anew.
#             The agent must run on the database's host, as root or as the owner of the data.
# Tested:     against Patroni 3.0.2 and 4.1.5 with PostgreSQL 15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: patroni-rebuild
  description: Has Patroni copy the data of a standby cluster's leader anew.
spec:
  params:
    url: {type: string, pattern: "https?://[^/]+", description: "Patroni's REST API on this host."}
    data: {type: string, pattern: "/.*[^/]", description: "The data directory."}
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - !include patroni-rebuild.sh
    - patroni-rebuild
    - ${params.url}
    - ${params.data}
  noEffect: [75]
  retry: {attempts: 3, backoff: 1s, maxBackoff: 5s}
  ready:
    command:
      - sh
      - -euc
      - !include patroni-rebuild.ready.sh
      - patroni-rebuild
      - ${params.url}
      - ${params.data}
  timeout: 12h
  estimate: 1m
