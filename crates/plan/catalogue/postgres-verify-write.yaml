# Proves that a PostgreSQL server takes writes, by writing one row to the table `baton_writes`.
#
# Idempotent: yes: it always writes the same row.
# Probe:      none is needed.
# Ready:      the role may create the table, and write to it.
# Undo:       none is needed. The table stays.
# Traps:      `pg_is_in_recovery()` cannot replace this check: a primary with a full disk takes no writes.
# Tested:     against PostgreSQL 15; its SQL against 18 as well.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-verify-write
  description: Shows that a PostgreSQL server takes writes.
spec:
  params:
    host: {type: string, description: "The name or address of the server, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    database: {type: string, default: postgres, description: "The database."}
    user: {type: string, default: postgres, description: "The role."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for those that the agent's host trusts."}
  outputs:
    lsn: The row's position in the log.
    timeline: The server's timeline.
  idempotent: true
  postgres:
    host: ${params.host}
    port: ${params.port}
    database: ${params.database}
    user: ${params.user}
    password: {secret: "${params.password}"}
    tls: {ca: "${params.tls}"}
    sql: |
      CREATE TABLE IF NOT EXISTS baton_writes (id int PRIMARY KEY, written timestamptz NOT NULL);
      INSERT INTO baton_writes VALUES (1, clock_timestamp()) ON CONFLICT (id) DO UPDATE SET written = clock_timestamp();
      SELECT pg_current_wal_lsn() AS lsn, ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int AS timeline;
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
          WHEN NOT coalesce(has_schema_privilege(current_schema(), 'create'), false) THEN 'the role may not create the table baton_writes'
          WHEN NOT has_table_privilege(to_regclass('baton_writes'), 'insert') OR NOT has_table_privilege(to_regclass('baton_writes'), 'update')
            THEN 'the role may not write to the table baton_writes'
          ELSE 'ready' END
      expect: ready
      timeout: 10s
  timeout: 30s
  estimate: 1s
