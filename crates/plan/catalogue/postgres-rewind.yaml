# Rewinds an old PostgreSQL primary with pg_rewind, so that `postgres-start-standby` can start it as a standby of the new one.
# It needs checksums or `wal_log_hints`, and the log since the failover. `postgres-rebuild` does both steps, and takes a
# password.
#
# Idempotent: no. After an interrupted rewind, no server can start from the directory.
# Probe:      none, because a half-rewound directory cannot be recognized. If the step is in doubt, restore the directory with
#             `pgbackrest-restore`. Retry the rewind only if you have such a backup.
# Ready:      pg_rewind and the data directory exist. The step is checked in part: earlier steps usually prepare the primary.
# Undo:       none.
# Traps:      pg_rewind copies the other server's settings, and removes `standby.signal`. The step puts both back.
#             A server that did not stop cleanly first recovers as a standby. That can recycle log that pg_rewind needs, so set
#             `restore-command` if you have an archive. With settings outside of the data directory, as on Debian, that needs
#             PostgreSQL 15.
# Tested:     against PostgreSQL 15 and 18, and with a cluster of Debian's `pg_createcluster`.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-rewind
  description: Makes an old PostgreSQL primary a copy of the new one again.
spec:
  params:
    data: {type: string, pattern: "/.+", description: "The old primary's data directory."}
    source: {type: string, description: "How the new primary is reached: `host=… port=… user=… dbname=postgres`."}
    slot: {type: string, default: "", description: "The replication slot that the standby uses."}
    restore-command: {type: string, default: "", description: "How the old primary gets log that it has recycled, such as `pgbackrest --stanza=shop archive-get %f \"%p\"`."}
    settings: {type: string, pattern: "(/.+)?", default: "", description: "The server's `postgresql.conf`. Without it, the one in the data directory, or Debian's for that directory."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where pg_rewind is."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  idempotent: false
  command:
    - sh
    - -euc
    - !include postgres-rewind.sh
    - postgres-rewind
    - ${params.data}
    - ${params.source}
    - ${params.slot}
    - ${params.bin}
    - ${params.user}
    - ${params.restore-command}
    - ${params.settings}
  # The check before anything was touched.
  noEffect: [75]
  ready:
    command:
      - sh
      - -euc
      - !include postgres-rewind.ready.sh
      - postgres-rewind
      - ${params.data}
      - ${params.bin}
  timeout: 1h
  estimate: 1m
