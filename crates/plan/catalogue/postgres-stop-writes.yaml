# Makes new transactions of a PostgreSQL database read-only, and ends its open sessions. Readers can connect again. In an
# active-active pair, this lets the other side catch up.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      transactions are read-only by default.
# Ready:      the role owns the database, and may end sessions.
# Undo:       allows writes, even if the database was read-only before, and ends the sessions that are still read-only.
# Traps:      this is no fence: `BEGIN READ WRITE` and a role's own `default_transaction_read_only` override it. To be certain,
#             use `postgres-fence`.
#             The role must own the database, and be a member of `pg_signal_backend`. Only a superuser can end a superuser's
#             session.
#             Logical replication keeps applying the other side's writes.
# Tested:     against PostgreSQL 15; its SQL against 18 as well.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-stop-writes
  description: Makes a PostgreSQL database read-only for applications, and ends the sessions that write.
spec:
  params:
    host: {type: string, description: "The name or address of the server, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    database: {type: string, description: "The database."}
    user: {type: string, default: postgres, description: "The role."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for those that the agent's host trusts."}
  outputs:
    ended: How many sessions were ended.
  idempotent: true
  strict: true
  postgres:
    host: ${params.host}
    port: ${params.port}
    database: ${params.database}
    user: ${params.user}
    password: {secret: "${params.password}"}
    tls: {ca: "${params.tls}"}
    # The setting holds for sessions that begin after it is committed, so the others are ended after that. One that is
    # committing finishes first, so the step waits until they are gone. Only `pg_read_all_stats` shows the type of another role's session.
    sql: |
      BEGIN READ WRITE;
      DO $$BEGIN EXECUTE format('ALTER DATABASE %I SET default_transaction_read_only = on', current_database()); END$$;
      COMMIT;
      DO $$DECLARE sessions int[] := ARRAY(SELECT pid FROM pg_stat_activity
        WHERE datname = current_database() AND pid <> pg_backend_pid() AND coalesce(backend_type = 'client backend', usesysid IS NOT NULL)
          AND pid NOT IN (SELECT pid FROM pg_stat_replication UNION SELECT coalesce(pid, 0) FROM pg_stat_subscription));
      BEGIN
        PERFORM set_config('baton.ended', count(pg_terminate_backend(pid))::text, true) FROM unnest(sessions) pid;
        WHILE EXISTS (SELECT FROM pg_stat_activity WHERE pid = ANY (sessions)) LOOP PERFORM pg_sleep(0.02), pg_stat_clear_snapshot(); END LOOP;
      END$$;
      SELECT current_setting('baton.ended') AS ended;
    timeout: 30s
  probe:
    postgres:
      host: ${params.host}
      port: ${params.port}
      database: ${params.database}
      user: ${params.user}
      password: {secret: "${params.password}"}
      tls: {ca: "${params.tls}"}
      sql: SELECT current_setting('default_transaction_read_only')::bool
      timeout: 10s
  retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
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
          WHEN NOT (SELECT pg_has_role(datdba, 'usage') FROM pg_database WHERE datname = current_database()) THEN 'the role does not own the database'
          WHEN NOT pg_has_role('pg_signal_backend', 'usage') THEN 'the role may not end sessions'
          ELSE 'ready' END
      expect: ready
      timeout: 10s
  timeout: 1m
  estimate: 1s
  undo:
    idempotent: true
    postgres:
      host: ${params.host}
      port: ${params.port}
      database: ${params.database}
      user: ${params.user}
      password: {secret: "${params.password}"}
      tls: {ca: "${params.tls}"}
      sql: |
        BEGIN READ WRITE;
        DO $$BEGIN EXECUTE format('ALTER DATABASE %I RESET default_transaction_read_only', current_database()); END$$;
        COMMIT;
        SELECT count(pg_terminate_backend(pid)) AS ended FROM pg_stat_activity
        WHERE datname = current_database() AND pid <> pg_backend_pid() AND coalesce(backend_type = 'client backend', usesysid IS NOT NULL)
          AND pid NOT IN (SELECT pid FROM pg_stat_replication UNION SELECT coalesce(pid, 0) FROM pg_stat_subscription);
      timeout: 30s
    retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
    timeout: 1m
