# Fails if a conflict has stopped logical replication into a PostgreSQL database. Before one side of an active-active pair takes
# all traffic, run `postgres-stop-writes` on the other side, and then this check on both.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      PostgreSQL also counts solved errors, until `pg_stat_reset_subscription_stats`. Set `errors` to their number.
#             The step misses conflicts that stop nothing, such as an update of a deleted row. It fails if there is no
#             subscription.
# Tested:     against PostgreSQL 15; its SQL against 18 as well.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-conflicts
  description: Fails if logical replication into a PostgreSQL database is stopped by a conflict.
spec:
  params:
    host: {type: string, description: "The name or address of the server, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    database: {type: string, description: "The database."}
    user: {type: string, default: postgres, description: "The role."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for those that the agent's host trusts."}
    errors: {type: integer, min: 0, default: "0", description: "How many errors are known and solved."}
  outputs:
    sound: "`t` if all subscriptions work."
    stopped: Subscriptions that are disabled or have no worker.
    errors: How many errors there were when changes were applied or tables copied.
  idempotent: true
  postgres:
    host: ${params.host}
    port: ${params.port}
    database: ${params.database}
    user: ${params.user}
    password: {secret: "${params.password}"}
    tls: {ca: "${params.tls}"}
    # The names of the counts differ from version to version, and besides the worker that counts there are others.
    sql: |-
      SELECT coalesce(bool_and(works), false) AND coalesce(sum(failed), 0) <= $1::int8 AS sound,
      coalesce(string_agg(subname, ' ') FILTER (WHERE NOT works), '') AS stopped,
      coalesce(sum(failed), 0)::int8 AS errors
      FROM (SELECT s.subname,
      s.subenabled AND EXISTS (SELECT FROM pg_stat_subscription w WHERE w.subid = s.oid AND w.pid IS NOT NULL AND w.relid IS NULL
      AND to_jsonb(w)->>'leader_pid' IS NULL AND coalesce(to_jsonb(w)->>'worker_type', 'apply') = 'apply') AS works,
      (SELECT sum(value::int8) FROM pg_stat_subscription_stats e, jsonb_each_text(to_jsonb(e))
      WHERE e.subid = s.oid AND key LIKE '%error_count') AS failed
      FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid AND d.datname = current_database()) each
    args: ["${params.errors}"]
    expect: t
    timeout: 10s
  timeout: 30s
  estimate: 1s
  # It changes nothing that would stay.
  undo: {noop: {}}
