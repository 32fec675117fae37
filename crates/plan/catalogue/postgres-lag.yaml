# Measures how far a PostgreSQL standby is behind. Use it as `behind` of a dataset, or as a step before a gate.
#
# For a dataset, Baton also runs it on the primary that the standby follows, with the same role and password, and compares their
# positions on its own clock. A standby that follows another standby, or only an archive, needs an entry for the home in the dataset.
# The role needs `pg_monitor`.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      `seconds` counts from the last replayed commit to `since`, or to now. On an idle database it overstates the loss,
#             so write a heartbeat row. After a restart without a commit, it counts from the last checkpoint.
#             `seconds`, `behind_ms` and `loss_ms` compare the clocks of both servers. A dataset uses the positions instead.
#             A standby that reads only an archive has no `received` and no `bytes`.
#             If `received` equals `replayed`, the standby has applied all that it has received.
#             `sync` cannot see a session that runs `SET synchronous_commit`. Its commits count once the standby is seen to lack
#             them.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-lag
  description: Measures how far a PostgreSQL standby is behind, in seconds and bytes.
spec:
  params:
    host: {type: string, description: "The name or address of the server, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    database: {type: string, default: postgres, description: "The database."}
    user: {type: string, default: postgres, description: "The role."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for those that the agent's host trusts."}
    since: {type: string, default: "", description: "The moment of the outage, such as `2026-11-21T10:00:00Z`."}
    final: {type: string, default: "", description: "The final position of a primary that has stopped cleanly, from `postgres-stop`."}
    standby: {type: string, default: "", description: "Baton sets it when it asks the primary about a standby."}
  outputs:
    position: Up to which byte the server has its log.
    applied_position: Up to which byte it has replayed that.
    lineage: Its system identifier and timeline.
    home_position: The position of the primary, when Baton asks it.
    home_lineage: Its lineage.
    behind_ms: At most how far the replayed data is behind; `unknown` on a primary.
    loss_ms: At most how far the received data is behind.
    confirmed: Whether the primary has answered.
    sync: Whether every commit waits for this standby, and no other standby can take its place.
    problem: Why the standby could not take over.
    next: What to do about it.
    home_host: The primary that the standby follows.
    home_port: Its port.
    home_standby: The received position, slot and name of the standby, and whether it streams.
    seconds: Seconds between the last replayed commit and the outage; 0 on a primary, and with `nothing_lost`.
    nothing_lost: "`true` if the standby has received the record at `final`, else `false`."
    bytes: What was received and is not replayed yet; 0 on a primary.
    received: The last position that was received.
    replayed: The last position that was replayed.
  idempotent: true
  postgres:
    host: ${params.host}
    port: ${params.port}
    database: ${params.database}
    user: ${params.user}
    password: {secret: "${params.password}"}
    tls: {ca: "${params.tls}"}
    sql: |-
      WITH own AS (SELECT pg_is_in_recovery() AS is_standby, $2::text <> '' AS is_asked, clock_timestamp() AS now,
      pg_last_wal_receive_lsn() AS received, pg_last_wal_replay_lsn() AS replayed,
      coalesce(pg_last_xact_replay_timestamp(), (SELECT checkpoint_time FROM pg_control_checkpoint())) AS replayed_at,
      (SELECT setting FROM pg_settings WHERE name = 'primary_conninfo') AS conninfo,
      coalesce(greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - nullif($3, '')::pg_lsn BETWEEN 1 AND 1024, false) AS has_final),
      own_log AS (SELECT CASE WHEN is_standby THEN greatest(received, replayed)
      WHEN current_setting('wal_writer_delay')::interval > '200ms' THEN pg_current_wal_insert_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0' AS ends_at,
      (SELECT system_identifier FROM pg_control_system()) || '/' || greatest((SELECT timeline_id FROM pg_control_checkpoint()),
      ('x' || CASE WHEN NOT is_standby THEN left(pg_walfile_name(pg_current_wal_lsn()), 8)
      WHEN has_function_privilege('pg_ls_waldir()', 'execute') THEN substring(query_to_xml(
      'SELECT max(name) FROM pg_ls_waldir() WHERE length(name) = 24', false, true, '')::text FROM '<max>([0-9A-F]{8})') END)::bit(32)::int) AS history FROM own),
      standby AS (SELECT greatest(replayed_at, CASE WHEN flushed_lsn >= latest_end_lsn THEN last_msg_send_time END) AS received_at,
      pg_is_wal_replay_paused() AS is_paused,
      coalesce(sender_host, substring(conninfo_text FROM '(?:^|\s)host\s*=\s*''?([^\s'',]+)')) AS host,
      coalesce(sender_port::text, substring(conninfo_text FROM '(?:^|\s)port\s*=\s*''?([0-9]+)'), '5432') AS port,
      concat_ws('|', coalesce(received, replayed), current_setting('primary_slot_name'),
      coalesce(substring(conninfo_text FROM '(?:(?:^|[\s?&])application_name\s*=\s*''?)([^\s''&]+)'),
      nullif(current_setting('cluster_name'), ''), 'walreceiver'),
      EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')) AS identity
      FROM (SELECT received, replayed, replayed_at, conninfo AS conninfo_text FROM own WHERE is_standby AND NOT is_asked OFFSET 0) o
      LEFT JOIN pg_stat_wal_receiver ON status = 'streaming'),
      home AS (SELECT pg_current_wal_flush_lsn() AS flushed, s.*
      FROM own, (SELECT count(*) AS senders, CASE count(*) WHEN 1 THEN min(flush_lsn) END AS flush_lsn,
      CASE count(*) WHEN 1 THEN min(replay_lsn) END AS replay_lsn,
      bool_and(sync_state = 'sync' AND NOT EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'potential')
      OR sync_state = 'quorum' AND names NOT LIKE '%*%'
      AND substring(names FROM '[0-9]+')::int >= cardinality(string_to_array(names, ','))) AS is_waited_for
      FROM pg_stat_replication, current_setting('synchronous_standby_names') names
      WHERE split_part($2, '|', 4) <> 'f' AND CASE split_part($2, '|', 2) WHEN '' THEN application_name = split_part($2, '|', 3)
      ELSE pid = (SELECT active_pid FROM pg_replication_slots WHERE slot_name = split_part($2, '|', 2)) END) s
      WHERE is_asked AND NOT is_standby)
      SELECT CASE WHEN NOT is_standby OR has_final THEN 0 ELSE greatest(0, extract(epoch FROM
      coalesce(nullif($1, '')::timestamptz, now) - replayed_at))::float8 END AS seconds,
      CASE WHEN NOT is_standby THEN 0 WHEN received IS NOT NULL THEN greatest(0, pg_wal_lsn_diff(received, replayed)) END::int8 AS bytes,
      received, replayed, has_final::text AS nothing_lost,
      CASE WHEN is_asked THEN CASE WHEN replay_lsn >= flushed THEN '0' END WHEN NOT is_standby THEN 'unknown'
      ELSE greatest(0, ceil(1000 * extract(epoch FROM now - CASE WHEN replayed >= received THEN received_at ELSE replayed_at END)))::text
      END AS behind_ms,
      CASE WHEN greatest(flush_lsn, nullif(split_part($2, '|', 1), '')::pg_lsn) >= flushed THEN 0
      WHEN received_at IS NOT NULL THEN greatest(0, ceil(1000 * extract(epoch FROM now - received_at))) END::int8 AS loss_ms,
      flushed IS NOT NULL AS confirmed,
      CASE WHEN senders IS NOT NULL THEN senders = 1 AND is_waited_for
      AND (SELECT setting IN ('on', 'remote_apply') AND source NOT IN ('user', 'database user', 'client') FROM pg_settings WHERE name = 'synchronous_commit')
      AND NOT EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) setting
      WHERE setting ~* '^synchronous_commit=' AND setting !~* '=(on|true|yes|1|remote_apply)$') END AS sync,
      CASE WHEN NOT is_asked THEN ends_at::text END AS position, CASE WHEN NOT is_asked THEN history END AS lineage,
      CASE WHEN is_standby AND NOT is_asked THEN (replayed - '0/0')::text END AS applied_position,
      CASE WHEN flushed IS NOT NULL THEN ends_at::text END AS home_position, CASE WHEN flushed IS NOT NULL THEN history END AS home_lineage,
      CASE WHEN NOT is_standby AND NOT is_asked THEN 'the server is not a standby' WHEN is_paused THEN 'its replay is paused'
      WHEN senders = 0 THEN 'it does not stream from the primary' END AS problem,
      CASE WHEN NOT is_standby AND NOT is_asked THEN 'rebuild it as a standby, or correct `home` in the dataset'
      WHEN is_paused THEN 'on the standby, run: psql -c "SELECT pg_wal_replay_resume()"'
      WHEN senders = 0 THEN 'read the log of the standby, and check its primary_conninfo' END AS next,
      host AS home_host, CASE WHEN host IS NOT NULL THEN port END AS home_port, CASE WHEN host IS NOT NULL THEN identity END AS home_standby
      FROM own CROSS JOIN own_log LEFT JOIN standby ON true LEFT JOIN home ON true
    args: ["${params.since}", "${params.standby}", "${params.final}"]
    timeout: 10s
  timeout: 30s
  estimate: 1s
