SELECT
  pg_is_in_recovery() AS is_standby,
  CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() ELSE false END AS is_paused,
  ARRAY(SELECT subname FROM pg_subscription WHERE subenabled ORDER BY 1) AS subscriptions,
  ARRAY(SELECT spcname FROM pg_tablespace WHERE starts_with(pg_tablespace_location(oid), current_setting('data_directory') || '/')) AS inner_tablespaces,
  (SELECT count(*) FROM pg_stat_get_wal_senders()) AS senders
