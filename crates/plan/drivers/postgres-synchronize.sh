. ./prelude.sh
. ../drivers/postgres.sh
primary=$(conninfo "$host" "$port")

# ALTER SYSTEM accepts only a setting that the session knows.
set_names() {
  run_sql "$primary" "SET baton.synchronous_standby_names = ''; ALTER SYSTEM SET baton.synchronous_standby_names = :'b';
    ALTER SYSTEM SET synchronous_standby_names = :'a'; SELECT pg_reload_conf()" "$1" "$2" >/dev/null
  until [ "$(run_sql "$primary" 'SHOW synchronous_standby_names')" = "$1" ]; do sleep 0.05; done
}

names=$(run_sql "$primary" "SELECT coalesce(nullif(current_setting('synchronous_standby_names'), ''),
  nullif(current_setting('baton.synchronous_standby_names', true), ''), '*')")
if [ "$BATON_COMMITS" = alone ]; then
  set_names '' "$names"
  echo "commits do not wait for $names"
  exit
fi
set_names "$names" "$names"
for _ in $(seq 20); do
  [ "$(run_sql "$primary" "SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')")" -lt "$(standbys_needed "$names")" ] ||
    { echo "commits wait for $names"; exit; }
  sleep 0.1
done
set_names '' "$names"
echo "no standby that streams fits $names; if one streams, correct synchronous_standby_names, or the application_name of the standby" >&2
exit 1
