params:
  from: {type: region, default: east, description: "The region of the primary."}
  to: {type: region, default: west, description: "The region of the standby."}
  primary-host: {type: string, pattern: '[\w.-]+|[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*', description: "The name or address of the primary, without a port, such as db.east.example.com."}
  standby-host: {type: string, pattern: '[\w.-]+|[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*', description: "The name or address of the standby, without a port, such as db.west.example.com."}
  primary-port: {type: integer, min: 1, max: 65535, default: 5432, description: "The port of the primary."}
  standby-port: {type: integer, min: 1, max: 65535, default: "${params.primary-port}", description: "The port of the standby."}
  primary-data: {type: string, pattern: "/.+", default: /var/lib/postgresql/15/main, description: "The data directory of the primary, such as /srv/postgres."}
  standby-data: {type: string, pattern: "/.+", default: "${params.primary-data}", description: "The data directory of the standby, such as /srv/postgres."}
  standbys: {type: list, pattern: '[\w.:-]+:[0-9]{1,5}', default: "", description: "Further standbys that follow the primary, each HOST:PORT, such as db.north.example.com:5432."}
  agent-suffix: {type: string, pattern: '[\w.-]*', default: "-1", description: "The agent on each database host is named like its region, with a suffix such as -db."}
  user: {type: string, pattern: '\S+', default: postgres, description: "A superuser of the database that may connect for replication, such as postgres."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
  tls: {type: string, pattern: "(host|.*[/.].*)?", default: "", description: "To require TLS: a PEM file with the servers' CA, such as /etc/ssl/db-ca.pem, or `host` for the CAs of the agent's host."}
  bin: {type: string, pattern: "/.+", default: /usr/lib/postgresql/15/bin, description: "The directory with pg_ctl, such as /usr/pgsql-17/bin."}
  scratch: {type: string, pattern: "/.*", default: /var/tmp, description: "Where the drill puts its copy of the database, such as /var/tmp."}
  rpo: {type: duration, default: 30s, description: "How much data a failover may lose without asking."}
  automatic: {type: boolean, default: false, description: "Whether Baton fails over and rebuilds without a person. It needs a keeper on each database host."}
  commit-alone: {type: boolean, default: true, description: "Whether a synchronous pair commits without a standby from a failover until the rebuild."}
  lose-slots: {type: boolean, default: false, description: "Whether a graceful move may lose logical replication slots and unlogged tables."}
rules:
  - params.from != params.to
  - {that: 'params["primary-host"] != params["standby-host"] || params["primary-port"] != params["standby-port"]', message: the primary and the standby must be two servers}
