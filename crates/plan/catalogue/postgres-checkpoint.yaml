# Makes a PostgreSQL server write a checkpoint. After a promotion the control file still has the old timeline until one is
# done, and a backup before it fails (pgBackRest: exit 58).
#
# Idempotent: yes.
# Probe:      none is needed.
# Ready:      the role may start a checkpoint.
# Undo:       none is needed.
# Traps:      it may take minutes on a server with much to write; give the step a `timeout` to match.
# Tested:     against PostgreSQL 15; its SQL against 18 as well.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-checkpoint
  description: Makes a PostgreSQL server write a checkpoint.
spec:
  params:
    host: {type: string, description: "The name or address of the server, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    database: {type: string, default: postgres, description: "The database."}
    user: {type: string, default: postgres, description: "The role."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for those that the agent's host trusts."}
  idempotent: true
  postgres:
    host: ${params.host}
    port: ${params.port}
    database: ${params.database}
    user: ${params.user}
    password: {secret: "${params.password}"}
    tls: {ca: "${params.tls}"}
    sql: CHECKPOINT
    timeout: 10m
  ready:
    postgres:
      host: ${params.host}
      port: ${params.port}
      database: ${params.database}
      user: ${params.user}
      password: {secret: "${params.password}"}
      tls: {ca: "${params.tls}"}
      sql: |
        SELECT CASE
          WHEN current_setting('is_superuser') = 'off' AND NOT coalesce(pg_has_role(to_regrole('pg_checkpoint'), 'usage'), false)
            THEN 'the role may not start a checkpoint'
          ELSE 'ready' END
      expect: ready
      timeout: 10s
  timeout: 11m
  estimate: 1s
