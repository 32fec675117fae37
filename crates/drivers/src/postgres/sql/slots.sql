-- Older versions lack the last columns.
SELECT
  slot_name AS name,
  slot_type = 'logical' AS is_logical,
  temporary AS is_temporary,
  active_pid AS reader,
  greatest(0, CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn) AS held_bytes,
  restart_lsn IS NOT NULL AND to_jsonb(slot) ->> 'invalidation_reason' IS NULL AS is_valid,
  coalesce((to_jsonb(slot) ->> 'failover')::boolean, false) AS fails_over
FROM pg_get_replication_slots() slot
ORDER BY 1
