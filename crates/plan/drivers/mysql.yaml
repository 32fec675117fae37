# The driver `mysql`. Its code is in the crate `drivers`.
native: true
read-only-start: true
params:
  port: {type: integer, min: 1, max: 65535, default: 3306, description: "The port of the server."}
  config: {type: string, pattern: "(/.+)?", default: "", description: "The file with which the server starts, such as /etc/mysql/shop.cnf. Default: the server's usual files."}
  socket: {type: string, pattern: "(/.+)?", default: "", description: "The Unix socket of the server, such as /run/mysqld/shop.sock. Default: the package's."}
  bin: {type: string, pattern: "(/[^:]+)?", default: "", description: "The directory with mysqld, such as /opt/mysql/bin. Default: the agent's PATH."}
  user: {type: string, pattern: '[\w.-]{1,32}', default: root, description: "A user of the database with all privileges, who may connect from each side and agent, such as baton."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
  client-user: {type: string, pattern: '\S*', default: "", description: "The login of the canary, which needs only SELECT, INSERT and UPDATE on baton.canary, such as baton_canary. Default: `user` with its password."}
  client-password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password of `client-user`: env:NAME or file:PATH."}
  tls: {type: string, pattern: "(/.+)?", default: "", description: "To verify the servers: a PEM file with their CA, such as /etc/ssl/db-ca.pem."}
  synchronous: {type: boolean, default: false, description: "Whether commits wait for any one replica, by semi-synchronous replication."}
  scratch: {type: string, pattern: "/.*", default: /var/tmp, description: "Where a side saves the transactions that it discards, such as /var/backups."}
  accept: {type: list, pattern: '[\w-]+(:\S+)?', default: "", description: "The findings of `examine` that you accept, each NAME or NAME:OBJECT, such as memory-tables."}
# An agent sends this request from its own process. One that is too old runs the line, and reports a refusal instead of an outage.
canary:
  command: {run: '"$BATON_PROGRAM" driver mysql canary || exit 75', secrets: {MYSQL_PWD: "${side.client-password}"}}
# The verbs with a year report their progress, so Baton ends them when they stand still.
commands:
  status: {run: exec "$BATON_PROGRAM" driver mysql status, secrets: &secrets {MYSQL_PWD: "${params.password}"}}
  examine: {run: exec "$BATON_PROGRAM" driver mysql examine, secrets: *secrets}
  start: {run: exec "$BATON_PROGRAM" driver mysql start, secrets: *secrets, timeout: 8760h}
  stop: {run: exec "$BATON_PROGRAM" driver mysql stop, secrets: *secrets, timeout: 1h}
  promote: {run: exec "$BATON_PROGRAM" driver mysql promote, secrets: *secrets, timeout: 8760h}
  follow: {run: exec "$BATON_PROGRAM" driver mysql follow, secrets: *secrets, timeout: 8760h}
  export: {run: exec "$BATON_PROGRAM" driver mysql export}
  import: {run: exec "$BATON_PROGRAM" driver mysql import, secrets: *secrets}
  prepare: {run: exec "$BATON_PROGRAM" driver mysql prepare, secrets: *secrets}
  synchronize: {run: exec "$BATON_PROGRAM" driver mysql synchronize, secrets: *secrets, timeout: 30s}
  guard: {run: exec "$BATON_PROGRAM" driver mysql guard}
  release: {run: exec "$BATON_PROGRAM" driver mysql release, secrets: *secrets}
# With `failover: watch`. These have names of their own, so that an agent which is too old refuses them.
watch:
  commands:
    status: {run: exec "$BATON_PROGRAM" driver mysql watch-status, secrets: *secrets}
    examine: {run: exec "$BATON_PROGRAM" driver mysql watch-examine, secrets: *secrets}
  canary:
    command: {run: '"$BATON_PROGRAM" driver mysql watch-canary || exit 75', secrets: {MYSQL_PWD: "${side.client-password}"}}
# For `baton apply --dry-run`.
changes:
  - "each server gets a persisted `super_read_only = ON`, so that it takes no writes after a start until Baton has seen its data"
  - "the primary gets the database `baton`, to which the canary writes once a second from each region"
  - "the data directories get the files baton.lineage and baton.gtids"
  - "when it lets a replica follow or commits wait, Baton changes the replication channel, and installs plugins"
