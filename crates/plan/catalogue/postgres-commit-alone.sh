. ./prelude.sh
bin=$1 owner=$2 user=$3 tls=$4
cd /
primary=$(conninfo "$5" "$6")
names=$(run_sql "$primary" 'SHOW synchronous_standby_names')
connected=$(run_sql "$primary" "SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')")
[ "$connected" -lt "$(standbys_needed "$names")" ] || exit 0
# ALTER SYSTEM accepts only a setting that the session knows.
run_sql "$primary" "SET baton.synchronous_standby_names = ''; ALTER SYSTEM SET baton.synchronous_standby_names = :'a';
  ALTER SYSTEM SET synchronous_standby_names = ''; SELECT pg_reload_conf()" "$names" >/dev/null
until now=$(run_sql "$primary" 'SHOW synchronous_standby_names') && [ -z "$now" ]; do sleep 0.1; done
echo "until the rebuild, commits do not wait for $names"
