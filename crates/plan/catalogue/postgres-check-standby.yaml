# Checks a PostgreSQL standby before its primary is stopped. In a graceful run, it must stream and replay. In an ungraceful
# run the primary may be gone, so it only has to be a standby.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      the server is a standby whose replay is not paused. Its dataset tells whether it keeps up.
# Undo:       none is needed.
# Traps:      the role needs `pg_monitor`. A standby notices a silently broken connection only after `wal_receiver_timeout`, so
#             compare the final positions after the stop as well (`final` of `postgres-lag`).
# Tested:     against PostgreSQL 15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-check-standby
  description: Checks that a PostgreSQL server is a standby, and in a graceful run that it streams.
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
    sql: |
      SELECT CASE
        WHEN NOT pg_is_in_recovery() THEN 'the server is not a standby'
        WHEN $1 = 'ungraceful' THEN 'ready'
        WHEN NOT pg_has_role('pg_read_all_stats', 'usage') THEN 'the role lacks pg_monitor'
        WHEN NOT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming') THEN 'the standby does not stream'
        WHEN pg_is_wal_replay_paused() THEN 'the replay of the standby is paused'
        ELSE 'ready' END
    args: ["${run.mode}"]
    expect: ready
    timeout: 10s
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
          WHEN NOT pg_is_in_recovery() THEN 'the server is not a standby'
          WHEN pg_is_wal_replay_paused() THEN 'the replay of the standby is paused'
          ELSE 'ready' END
      expect: ready
      timeout: 10s
  timeout: 30s
  estimate: 1s
  # It changes nothing.
  undo: {noop: {}}
