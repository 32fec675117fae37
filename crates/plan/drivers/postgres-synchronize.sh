. ./prelude.sh
. ../drivers/postgres.sh
primary=$(conninfo "$host" "$port")
names=$(run_sql "$primary" "SELECT coalesce(nullif(current_setting('synchronous_standby_names'), ''),
  nullif(current_setting('baton.synchronous_standby_names', true), ''), '*')")
if [ "$BATON_COMMITS" = alone ]; then
  set_names '' "$names"
  echo "commits do not wait for $names"
  exit
fi
case $is_named/$names in true/* | *baton_*) names="ANY 1 (baton_$(printf %s "$BATON_COPIES" | sed 's/-/_/g; s/,/,baton_/g'))" ;; esac
set_names "$names" "$names"
for _ in $(seq 20); do
  [ "$(run_sql "$primary" "SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')")" -lt "$(standbys_needed "$names")" ] ||
    { echo "commits wait for $names"; exit; }
  sleep 0.1
done
set_names '' "$names"
echo "no standby that streams fits $names; if one streams, correct synchronous_standby_names, or the application_name of the standby" >&2
exit 1
