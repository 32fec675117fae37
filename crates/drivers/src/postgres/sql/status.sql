-- Planning the views of statistics would cost more than all the rest, so this calls their functions.
SELECT
  pg_is_in_recovery() AS is_standby,
  system_identifier AS system,
  bytes_per_wal_segment AS segment_bytes,
  wal_block_size AS page_bytes,
  CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0' AS applied,
  pg_last_wal_receive_lsn() - '0/0' AS received,
  CASE WHEN pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()
    THEN greatest(floor(extract(epoch FROM now() - coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time()))), 0)::int8 END AS unapplied_s,
  CASE WHEN pg_is_in_recovery() THEN (SELECT greatest(timeline_id, min_recovery_end_timeline) FROM pg_control_checkpoint(), pg_control_recovery())
    ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int END AS timeline,
  (SELECT json_build_object('host', sender_host, 'port', sender_port, 'slot', slot_name, 'timeline', receive_start_tli)
    FROM pg_stat_get_wal_receiver() WHERE status = 'streaming') AS source,
  current_setting('primary_conninfo') AS conninfo,
  concat(current_setting('recovery_target'), current_setting('recovery_target_lsn'), current_setting('recovery_target_name'),
    current_setting('recovery_target_time'), current_setting('recovery_target_xid')) <> '' AS has_target,
  current_setting('recovery_min_apply_delay') <> '0'
    AND EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event = 'RecoveryApplyDelay') AS is_delaying,
  current_setting('synchronous_standby_names') AS awaited,
  coalesce(current_setting('baton.synchronous_standby_names', true), '') <> '' AS has_awaited,
  CASE WHEN NOT pg_is_in_recovery() THEN coalesce((SELECT id FROM txid_snapshot_xmax(txid_current_snapshot()) next,
    generate_series(next - 1, greatest(next - 100, 3), -1) id WHERE txid_status(id) = 'committed' LIMIT 1), 0) END AS committed,
  CASE WHEN NOT pg_is_in_recovery() THEN 'off' IN (current_setting('synchronous_commit'), current_setting('fsync'))
    OR EXISTS (SELECT FROM pg_db_role_setting WHERE setconfig::text ~* 'synchronous_commit=(off|false|no|0)') END AS flushes_late,
  EXISTS (SELECT FROM pg_get_replication_slots() WHERE starts_with(slot_name, 'baton_')) AS has_slots
FROM pg_control_system(), pg_control_init()
