# Makes a backup that carries the run's id as an annotation (`run-id`), so that it can be found again.
#
# Idempotent: no: a repeated step makes a second backup.
# Probe:      the repository has a backup with this run's id. The step is in doubt if that backup has errors, if a backup is
#             still running, or if the repository cannot be read. Check `pgbackrest info` then.
# Ready:      the repository can be read. The step is checked in part: only a write shows that it can be written.
# Undo:       expires this run's backup. It fails if a later backup depends on it, or if it is the only full backup (exit 104).
# Traps:      exit 50: another backup or expiry holds the lock. Exit 58: the server was just promoted, and needs
#             `postgres-checkpoint` first. In both cases nothing happened, and the step is retried.
#             If only the expiry of old backups fails, the step succeeds.
# Tested:     against pgBackRest 2.45.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: pgbackrest-backup
  description: Makes a pgBackRest backup, once for each run, annotated with its id.
spec:
  params:
    stanza: {type: string, pattern: "[A-Za-z0-9_-]+", description: "The stanza."}
    config: {type: string, default: /etc/pgbackrest.conf, description: "The configuration file."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
    type: {type: string, enum: [full, diff, incr], default: incr, description: "The type of the backup."}
  outputs:
    label: The backup's label.
  idempotent: false
  command:
    - sh
    - -euc
    - !include pgbackrest-backup.sh
    - pgbackrest-backup
    - ${params.stanza}
    - ${params.config}
    - ${params.user}
    - ${params.type}
  noEffect: [50, 58]
  probe:
    command:
      - sh
      - -uc
      - !include pgbackrest-backup.probe.sh
      - pgbackrest-backup
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
    timeout: 1m
  retry: {attempts: 6, backoff: 2s, maxBackoff: 1m}
  ready:
    command:
      - sh
      - -euc
      - !include pgbackrest-backup.ready.sh
      - pgbackrest-backup
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
  timeout: 6h
  estimate: 5m
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include pgbackrest-backup.undo.sh
      - pgbackrest-backup
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
    timeout: 10m
