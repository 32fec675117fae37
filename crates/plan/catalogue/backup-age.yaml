# Measures the age of the newest complete backup of restic or pgBackRest, for a dataset. The age counts from the start of the backup.
#
# Idempotent: yes, it only reads, and takes no lock.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      `verify` runs `restic check`, which finds missing files but reads no data, or `pgbackrest verify`, which reads all of it.
#             Turn it off for a large repository, and verify that in a drill. Only a restore proves that a backup can be restored.
#             The archived log of pgBackRest is not counted, so a restore may lose less.
#             restic keeps a snapshot whose files it could not read (exit code 3), and does not mark it. Tag a snapshot only after exit
#             code 0, and name that `tag`. Without one, a snapshot that lacks files of the previous or the first one is a problem.
#             If snapshots have several hosts or paths, the one that has gone longest without a backup counts. Choose with `host` and `path`.
#             A backup from the future does not count. The age compares the clocks of the agent and of the host that made the backup.
# Tested:     against restic 0.14 and pgBackRest 2.45.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: backup-age
  description: Measures the age of the newest complete backup of restic or pgBackRest, and verifies the repository.
spec:
  params:
    repository: {type: string, description: "The repository of restic, or the stanza of pgBackRest."}
    tool: {type: string, enum: [restic, pgbackrest], default: restic, description: "The backup tool."}
    password: {type: string, default: "", description: "Where the agent reads the password of restic: `env:NAME` or `file:PATH`."}
    tag: {type: string, default: "", description: "Only snapshots of restic with this tag count."}
    host: {type: string, default: "", description: "Only snapshots of restic from this host count."}
    path: {type: string, default: "", description: "Only snapshots of restic with this path count."}
    config: {type: string, default: /etc/pgbackrest.conf, description: "The configuration file of pgBackRest."}
    user: {type: string, default: postgres, description: "The user of pgBackRest, for agents that run as root."}
    verify: {type: boolean, default: "true", description: "Whether each measurement verifies the repository."}
  outputs:
    behind_ms: The age of the newest backup.
    problem: Why the backup could not be restored.
    next: What to do about it.
  idempotent: true
  command:
    run:
      - sh
      - -euc
      - !include backup-age.sh
      - backup-age
      - ${params.repository}
      - ${params.tool}
      - ${params.tag}
      - ${params.config}
      - ${params.user}
      - ${params.verify}
      - ${params.host}
      - ${params.path}
    secrets: {RESTIC_PASSWORD: "${params.password}"}
  timeout: 1m
  estimate: 5s
  # It changes nothing that would stay.
  undo: {noop: {}}
