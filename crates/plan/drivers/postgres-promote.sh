. ./prelude.sh
. ../drivers/postgres.sh
find_server
# The replay pauses at a limit that is lower than the primary's, and a promotion then shuts the server down.
limits=$(server_limits "$(conninfo "$host" "$port")") || limits=''
low=$(as env LC_ALL=C "$bin/pg_controldata" "$data" | sed -n 's/_xact/_transaction/; s/ setting://p' | low_limit)
[ -z "$low" ] || refuse "$low"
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
