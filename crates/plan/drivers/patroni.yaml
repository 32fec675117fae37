# The driver `patroni`. Its code is in the crate `drivers`.
native: true
members: true
params:
  port: {type: integer, min: 1, max: 65535, default: 5432, description: "The port of the server."}
  data: {type: string, pattern: "(/.+)?", default: "", description: "The data directory, such as /srv/postgres. Default: the package's directory for the port."}
  bin: {type: string, pattern: "(/.+)?", default: "", description: "The directory with pg_ctl, such as /usr/pgsql-17/bin. Default: the package's programs for the data."}
  user: {type: string, pattern: '\S+', default: postgres, description: "A superuser of the database that may connect for replication, such as postgres."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
  client-user: {type: string, pattern: '\S*', default: "", description: "The login of the canary, which needs no privileges, such as baton_canary. Default: `user` with its password."}
  client-password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password of `client-user`: env:NAME or file:PATH."}
  tls: {type: string, pattern: "(host|.*[/.].*)?", default: "", description: "To require TLS: a PEM file with the servers' CA, such as /etc/ssl/db-ca.pem, or `host` for the CAs of the agent's host."}
  database: {type: string, pattern: '.+', default: postgres, description: "The database in which the canary keeps its table `baton_canary`."}
  owner: {type: string, pattern: '[\w.-]+', default: postgres, description: "The user who owns the server, for agents that run as root."}
  keep-log: {type: string, pattern: '[0-9]{1,6}(MB|GB|TB)', default: 1GB, description: "How much WAL a server keeps for a side that is away, such as 500MB or 20GB."}
  lose-slots: {type: boolean, default: false, description: "Whether a switchover may lose logical replication slots."}
  delete: {type: string, enum: [afterwards, first], default: afterwards, description: "When a base backup replaces the old content: `afterwards`, or `first`, which needs no room for both."}
  copy-rate: {type: string, pattern: '(([1-9][0-9]{0,2}|1000)MB)?', default: "", description: "The most that a base backup reads from the primary in a second, from 1MB to 1000MB."}
  accept: {type: list, pattern: '[\w-]+(:\S+)?', default: "", description: "The findings of `examine` that you accept, each NAME or NAME:OBJECT, such as unlogged-tables."}
  api-port: {type: integer, min: 1, max: 65535, default: 8008, description: "The port of Patroni's REST API."}
  api-user: {type: string, pattern: '[^\s:]*', default: "", description: "The `username` under Patroni's `restapi.authentication`."}
  api-password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password of `api-user`: env:NAME or file:PATH."}
  api-tls: {type: string, pattern: "(host|.*[/.].*)?", default: "", description: "If the API has TLS: a PEM file with its CA, such as /etc/ssl/patroni-ca.pem, or `host` for the CAs of the agent's host."}
  api-cert: {type: string, pattern: "(/.+)?", default: "", description: "If the API verifies its clients: a PEM file with a certificate and its key."}
canaryOf: postgres
commands:
  status: {run: exec "$BATON_PROGRAM" driver patroni status, secrets: &secrets {PGPASSWORD: "${params.password}", API_PASSWORD: "${params.api-password}"}}
  examine: {run: exec "$BATON_PROGRAM" driver patroni examine, secrets: *secrets}
  start: {run: exec "$BATON_PROGRAM" driver patroni start, secrets: *secrets, timeout: 1h}
  stop: {run: exec "$BATON_PROGRAM" driver patroni stop, secrets: *secrets, timeout: 1h}
  promote: {run: exec "$BATON_PROGRAM" driver patroni promote, secrets: *secrets, timeout: 8760h}
  follow: {run: exec "$BATON_PROGRAM" driver patroni follow, secrets: *secrets, timeout: 8760h}
  prepare: {run: exec "$BATON_PROGRAM" driver patroni prepare, secrets: *secrets, timeout: 30m}
  guard: {run: exec "$BATON_PROGRAM" driver patroni guard}
  release: {run: exec "$BATON_PROGRAM" driver patroni release, secrets: *secrets}
watch:
  commands:
    status: {run: exec "$BATON_PROGRAM" driver patroni watch-status, secrets: *secrets}
    examine: {run: exec "$BATON_PROGRAM" driver patroni watch-examine, secrets: *secrets}
changes:
  - "the canary creates the table `baton_canary`, and writes to it once a second from each region"
  - "in a move, Baton changes `standby_cluster`, `slots`, `pause` and `use_pg_rewind` in the configuration of both Patroni clusters"
  - "while it lets a cluster follow, Baton pauses Patroni there, and restarts each member"
