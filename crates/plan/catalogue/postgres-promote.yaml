# Promotes a PostgreSQL standby. Run it after a step that fences the old primary, and after a gate on the data loss.
#
# Idempotent: no: each promotion starts a new timeline.
# Probe:      the server is not in recovery. It says no only if no promotion is pending, which only a superuser can see. If the
#             step is in doubt, read the server's log, and promote no other standby.
# Ready:      the server is a standby, and the role may promote it.
# Undo:       none. To make the server a standby again, use `postgres-rebuild`.
# Traps:      a promotion cannot be canceled. It continues after `wait` has passed, for example once a hanging `restore_command`
#             ends.
#             If the server is a primary already, the step succeeds.
# Tested:     against PostgreSQL 15; its SQL against 18 as well.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-promote
  description: Promotes a PostgreSQL standby, exactly once.
spec:
  params:
    host: {type: string, description: "The name or address of the server, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    database: {type: string, default: postgres, description: "The database."}
    user: {type: string, default: postgres, description: "The role."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for those that the agent's host trusts."}
    wait: {type: string, pattern: "[0-9]{1,4}", default: "60", description: "How many seconds the server itself waits for it."}
  outputs:
    promoted: "`t`"
  idempotent: false
  postgres:
    host: ${params.host}
    port: ${params.port}
    database: ${params.database}
    user: ${params.user}
    password: {secret: "${params.password}"}
    tls: {ca: "${params.tls}"}
    sql: |-
      SELECT pg_promote(true, $1) AS promoted,
        CASE WHEN pg_is_in_recovery() THEN 'the promotion has not finished, and goes on' END AS baton_doubt
    args: ["${params.wait}"]
    expect: t
    already: ["55000"]
    timeout: 2m
  probe:
    postgres:
      host: ${params.host}
      port: ${params.port}
      database: ${params.database}
      user: ${params.user}
      password: {secret: "${params.password}"}
      tls: {ca: "${params.tls}"}
      # A request is first a session, then a file, and then a state in which resuming the replay is an error. An error is "cannot tell".
      sql: |
        DO $$BEGIN
          IF NOT pg_is_in_recovery() THEN RETURN; END IF;
          IF EXISTS (SELECT FROM pg_stat_activity WHERE state = 'active' AND pid <> pg_backend_pid() AND query LIKE 'SELECT pg_promote(%')
            OR (pg_stat_file('promote', true)).size IS NOT NULL THEN RAISE 'the server has been asked to promote, and has not finished'; END IF;
          IF NOT pg_is_wal_replay_paused() THEN PERFORM pg_wal_replay_resume(); END IF;
        END$$;
        SELECT NOT pg_is_in_recovery()
      timeout: 10s
  retry: {attempts: 5, backoff: 2s, maxBackoff: 10s}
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
          WHEN NOT has_function_privilege('pg_promote(boolean, integer)', 'execute') THEN 'the role may not promote'
          ELSE 'ready' END
      expect: ready
      timeout: 10s
  timeout: 3m
  estimate: 2s
