SELECT
  (SELECT coalesce(json_agg(json_build_object(
      'name', application_name,
      'address', client_addr,
      -- A receiver that replays nothing, or reads one database, is no side.
      'is_standby', replay_lsn IS NOT NULL AND datid IS NULL,
      'fits', sync_state <> 'async',
      'confirms', sync_state IN ('sync', 'quorum'),
      'answers', coalesce(reply_time > now() - interval '3s', false))), '[]')
    FROM pg_stat_get_wal_senders() JOIN pg_stat_get_activity(NULL) USING (pid)) AS receivers,
  EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep' AND query_start < now() - interval '3s') AS has_late_commit,
  current_setting('synchronous_commit') IN ('on', 'remote_apply') AND NOT EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) setting
    WHERE setting ~* '^synchronous_commit=' AND setting !~* '=(on|true|yes|1|remote_apply)$') AS applies_to_all
