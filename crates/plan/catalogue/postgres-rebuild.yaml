# Makes a PostgreSQL server a standby of another one, on its own host, and waits until it streams. A server whose writes the primary
# has simply follows. Any other is rewound if possible, and otherwise replaced with a copy. The directory may be empty.
#
# The old content stays until the copy streams. Log that is not archived, or has writes that are discarded, is saved in `DATA.baton-log`.
# The server keeps its settings, `server.*` files, tablespaces, linked `pg_wal`, its role for replication, and the slots of other
# standbys. It keeps its name too, unless the primary's commits wait for another one. The effect of `postgres-commit-alone` ends.
#
# Idempotent: yes. After an interrupted rewind, the next attempt copies.
# Probe:      none is needed.
# Ready:      `host` accepts the role for replication, and the directory holds no other database. While `host` is a standby, or the
#             directory has no database, the step is checked in part.
# Undo:       none.
# Traps:      a rewind needs checksums or `wal_log_hints`, and the log since the two parted (`wal_keep_size`). It changes the directory in place.
#             Logical slots are dropped. If the `primary_conninfo` of neither server works, `user` and its password are stored there.
#             The server's systemd unit is used only if the agent runs as root, or may use `sudo systemctl` for it.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-rebuild
  description: Makes a PostgreSQL server a streaming standby again, by a rewind or a new copy.
spec:
  params:
    data: {type: string, pattern: "/.+", description: "The data directory to rebuild."}
    host: {type: string, description: "The name or address of the primary."}
    port: {type: string, default: "5432", description: "Its port."}
    user: {type: string, default: postgres, description: "A superuser that may connect for replication."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for Debian's list of authorities."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where the programs of PostgreSQL are."}
    owner: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
    scratch: {type: string, pattern: "/.*", default: /var/tmp, description: "Where files are saved if the agent cannot write beside the data directory."}
    delete: {type: string, enum: [never, afterwards, first], default: afterwards, description: "When the old content may go. `never` only follows; `first` needs no room for a second copy."}
    discard: {type: string, enum: [all, announced], default: all, description: "With `announced`, the step fails if this server has committed rows since the other was promoted."}
  outputs:
    how: "`follow`, `rewind` or `copy`."
    saved: The directory with the saved log, if there is any.
    unarchived: How many of its files the archive lacks.
  idempotent: true
  strict: true
  command:
    run:
      - sh
      - -euc
      - !include postgres-rebuild.sh
      - postgres-rebuild
      - ${params.data}
      - ${params.bin}
      - ${params.owner}
      - ${params.host}
      - ${params.port}
      - ${params.user}
      - ${params.tls}
      - ${params.scratch}
      - ${params.delete}
      - ${params.discard}
    secrets: {PGPASSWORD: "${params.password}"}
  noEffect: [75]
  ready:
    command:
      run:
        - sh
        - -euc
        - !include postgres-rebuild.ready.sh
        - postgres-rebuild
        - ${params.bin}
        - ${params.owner}
        - ${params.user}
        - ${params.tls}
        - ${params.host}
        - ${params.port}
        - ${params.data}
      secrets: {PGPASSWORD: "${params.password}"}
  timeout: 12h
  estimate: 1m
