# The driver `redis`, which also serves Valkey. Its code is in the crate `drivers`.
native: true
sentinel: true
read-only-start: true
params:
  port: {type: integer, min: 1, max: 65535, default: 6379, description: "The port of the server."}
  config: {type: string, pattern: "(/.+)?", default: "", description: "The file with which the server starts, such as /etc/redis/cache.conf. Default: the package's."}
  socket: {type: string, pattern: "(/.+)?", default: "", description: "The Unix socket of the server, such as /run/redis/cache.sock. Default: the one in `config`."}
  bin: {type: string, pattern: "(/[^:]+)?", default: "", description: "The directory with the server, such as /opt/valkey/bin. Default: the agent's PATH."}
  user: {type: string, pattern: '\S*', default: "", description: "An ACL user with all commands, such as baton. Default: the default user."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
  client-user: {type: string, pattern: '\S*', default: "", description: "The login of the canary, which needs only INCR on the keys baton:canary:*, such as baton_canary. Default: `user` with its password."}
  client-password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password of `client-user`: env:NAME or file:PATH."}
  tls: {type: string, pattern: "(host|/.+)?", default: "", description: "If `port` is the server's tls-port: a PEM file with the servers' CA, such as /etc/ssl/db-ca.pem, or `host` for the CAs of the agent's host."}
  tls-cert: {type: string, pattern: "(/.+)?", default: "", description: "For servers with tls-auth-clients: a PEM file with the agents' certificate, such as /etc/baton/redis.crt."}
  tls-key: {type: string, pattern: "(/.+)?", default: "", description: "A PEM file with the key of `tls-cert`, such as /etc/baton/redis.key. Default: the same file."}
  accept: {type: list, pattern: '[\w-]+(:\S+)?', default: "", description: "The findings of `examine` that you accept, each NAME or NAME:OBJECT, such as maxmemory."}
# An agent sends this request from its own process. One that is too old runs the line, and reports a refusal instead of an outage.
canary:
  command: {run: '"$BATON_PROGRAM" driver redis canary || exit 75', secrets: {REDISCLI_AUTH: "${side.client-password}"}}
# The verbs with a year report their progress, so Baton ends them when they stand still.
commands:
  status: {run: exec "$BATON_PROGRAM" driver redis status, secrets: &secrets {REDISCLI_AUTH: "${params.password}"}}
  examine: {run: exec "$BATON_PROGRAM" driver redis examine, secrets: *secrets}
  start: {run: exec "$BATON_PROGRAM" driver redis start, secrets: *secrets, timeout: 8760h}
  stop: {run: exec "$BATON_PROGRAM" driver redis stop, secrets: *secrets}
  promote: {run: exec "$BATON_PROGRAM" driver redis promote, secrets: *secrets}
  follow: {run: exec "$BATON_PROGRAM" driver redis follow, secrets: *secrets, timeout: 8760h}
  prepare: {run: exec "$BATON_PROGRAM" driver redis prepare, secrets: *secrets}
  guard: {run: exec "$BATON_PROGRAM" driver redis guard}
  release: {run: exec "$BATON_PROGRAM" driver redis release, secrets: *secrets}
# With `failover: watch`. These have names of their own, so that an agent which is too old refuses them.
watch:
  commands:
    status: {run: exec "$BATON_PROGRAM" driver redis watch-status, secrets: *secrets}
    examine: {run: exec "$BATON_PROGRAM" driver redis watch-examine, secrets: *secrets}
  canary:
    command: {run: '"$BATON_PROGRAM" driver redis watch-canary || exit 75', secrets: {REDISCLI_AUTH: "${side.client-password}"}}
# For `baton apply --dry-run`.
changes:
  - "the configuration file of each server gets the line `replicaof 127.0.0.1 1`, so that it takes no writes after a start until Baton has seen its data"
  - "database 0 gets the keys `baton:lineage` and `baton:canary:REGION`, to which Baton writes all the time"
  - "the `dir` of each server gets the files baton.lineage and baton.written"
