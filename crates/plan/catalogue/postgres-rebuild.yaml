# Makes a PostgreSQL server a standby of another one, on its own host, and waits until it streams. It rewinds the directory if it can.
# Otherwise it replaces the content with a new copy. Writes that only this server has are discarded.
#
# Idempotent: yes. After an interrupted rewind, the next attempt copies.
# Probe:      none is needed.
# Ready:      pg_rewind is installed. The step is checked in part: earlier steps usually prepare the directory and the primary.
# Undo:       none.
# Traps:      a rewind needs checksums or `wal_log_hints`, and the log since the two parted (`wal_keep_size`). A copy fails if the server has
#             tablespaces, and makes a linked `pg_wal` a directory. The server keeps its `*.conf` and `server.*` files and its start options, and
#             loses its replication slots. The password is stored in `primary_conninfo`. The server does not belong to its systemd unit.
# Tested:     against PostgreSQL 15.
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
  outputs:
    how: "`rewind` or `copy`."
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
    secrets: {PGPASSWORD: "${params.password}"}
  noEffect: [75]
  ready:
    command: ["${params.bin}/pg_rewind", --version]
  timeout: 12h
  estimate: 1m
