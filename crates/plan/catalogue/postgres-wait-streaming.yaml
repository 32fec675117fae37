# Waits until a standby streams from its primary. `host` is the primary.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      a standby that was rebuilt takes connections long before it has caught up; only `streaming` says that it has.
#             The role needs `pg_monitor`.
# Tested:     against PostgreSQL 15; its SQL against 18 as well.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-wait-streaming
  description: Waits until a PostgreSQL standby streams from its primary.
spec:
  params:
    host: {type: string, description: "The name or address of the server, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    database: {type: string, default: postgres, description: "The database."}
    user: {type: string, default: postgres, description: "The role."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for those that the agent's host trusts."}
    standby: {type: string, description: "The standby's `application_name` or `cluster_name`."}
  wait:
    until:
      postgres:
        host: ${params.host}
        port: ${params.port}
        database: ${params.database}
        user: ${params.user}
        password: {secret: "${params.password}"}
        tls: {ca: "${params.tls}"}
        sql: SELECT count(*) > 0 FROM pg_stat_replication WHERE application_name = $1 AND state = 'streaming'
        args: ["${params.standby}"]
        timeout: 10s
    every: 500ms
  timeout: 10m
  estimate: 5s
