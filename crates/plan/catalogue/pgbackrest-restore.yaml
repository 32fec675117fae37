# Restores a PostgreSQL data directory from a pgBackRest backup, as a standby or as a primary. The step's log shows the
# progress.
#
# This example restores the moment before a mistake, with four processes:
#
#     - name: restore
#       region: ${params.to}
#       uses: pgbackrest-restore
#       with: {stanza: shop, data: /srv/pg, type: time, target: "2026-11-21 09:59:00+00", target-action: promote, processes: "4"}
#
# Idempotent: yes: `--delta` copies only files that differ, and repairs an interrupted restore. It is repeated only once the
#             earlier attempt cannot act (`strict: true`).
# Probe:      none is needed: a second restore is quick.
# Ready:      the repository answers and has a backup.
# Undo:       none: the old content is overwritten.
# Traps:      after these exit codes, nothing has changed and a fence is still in place:
#             38: a server runs on the directory, or `target` does not fit `type`. If no server runs, remove `postmaster.pid`.
#             40: the directory is not empty, and holds no database.
#             75: the repository cannot be read, or has no such backup.
#             No server can start from an interrupted restore. The backup's settings replace yours: `conf` puts them back.
#             pgBackRest takes the newest backup, or the newest before a `time` or `lsn`. For an `xid` or `name`, choose an
#             earlier backup with `set`. Give a `time` with its zone.
#             If the archive ends before `target`, the server later exits with "recovery ended before configured recovery target
#             was reached".
# Tested:     against pgBackRest 2.45.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: pgbackrest-restore
  description: Restores a PostgreSQL data directory from a pgBackRest backup, with delta.
spec:
  params:
    stanza: {type: string, pattern: "[A-Za-z0-9_-]+", description: "The stanza."}
    config: {type: string, default: /etc/pgbackrest.conf, description: "The configuration file."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
    data: {type: string, pattern: "/.+", description: "The data directory."}
    type: {type: string, enum: [standby, default, immediate, time, lsn, xid, name], default: standby, description: "`standby` leaves `standby.signal`; `default` replays all there is; `immediate` stops when it is consistent; the others stop at `target`."}
    target: {type: string, default: "", description: "Where the replay stops: a time, a position in the log, a transaction or the name of a restore point."}
    target-action: {type: string, enum: [pause, promote, shutdown], default: pause, description: "What the server does once it is there."}
    set: {type: string, pattern: "[0-9A-Za-z_-]*", default: "", description: "The label of the backup, such as `20261121-020000F`; pgBackRest chooses one without it."}
    processes: {type: integer, min: 1, max: 999, default: "1", description: "How many processes copy files."}
    source: {type: string, default: "", description: "For a standby, how its primary is reached: `host=… port=… user=…`."}
    slot: {type: string, default: "", description: "The replication slot that the standby uses."}
    conf: {type: string, default: "", description: "A directory whose files are copied over the restored ones."}
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - !include pgbackrest-restore.sh
    - pgbackrest-restore
    - ${params.stanza}
    - ${params.config}
    - ${params.user}
    - ${params.data}
    - ${params.type}
    - ${params.source}
    - ${params.slot}
    - ${params.conf}
    - ${params.target}
    - ${params.target-action}
    - ${params.processes}
    - ${params.set}
  noEffect: [38, 40]
  ready:
    command:
      - sh
      - -euc
      - !include pgbackrest-restore.ready.sh
      - pgbackrest-restore
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
  timeout: 12h
  estimate: 10m
