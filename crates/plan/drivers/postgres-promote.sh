. ./prelude.sh
. ../drivers/postgres.sh
find_server
# The replay pauses at a limit that is lower than the primary's, and a promotion then shuts the server down.
limits=$(server_limits "$(conninfo "$host" "$port")") || limits=''
low=$(as env LC_ALL=C "$bin/pg_controldata" "$data" | sed -n 's/_xact/_transaction/; s/ setting://p' | low_limit)
[ -z "$low" ] || refuse "$low"
# No copy follows this server yet. The slots keep the log that the copies need, because the promotion makes a checkpoint.
primary=$(conninfo "$host" "$port")
names=$(run_sql "$primary" "SELECT current_setting('synchronous_standby_names') FROM (SELECT count(pg_create_physical_replication_slot(name, true))
  FROM unnest(string_to_array(:'a', ',')) side, format('baton_%s', translate(side, '-', '_')) name
  WHERE $is_named AND side <> :'b' AND name NOT IN (SELECT slot_name::text FROM pg_replication_slots)) made WHERE count >= 0" "$BATON_SIDES" "$BATON_REGION") || names=''
[ -z "$names" ] || [ "$BATON_PARAM_COMMIT_ALONE" = false ] || set_names '' "$names" || :
as "$bin/pg_ctl" promote -W -D "$data" >/dev/null
tries=0
while [ -e "$data/standby.signal" ] || [ "$(control 'Database cluster state')" != "in production" ]; do
  server_runs || { tail -n 5 "$log" >&2; exit 1; }
  tries=$((tries + 1))
  # Queries on the standby can hold up the replay.
  [ $((tries % 40)) != 0 ] || run_sql "$(conninfo "$host" "$port")" "SELECT 'ended transactions: ' || count(pg_terminate_backend(pid)) FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND xact_start < now() - interval '1s' AND pg_is_in_recovery() AND EXISTS (SELECT FROM pg_stat_activity
      WHERE backend_type = 'startup' AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%'))" || :
  sleep 0.025
done
as rm -f "$data/baton.stopped-by"
