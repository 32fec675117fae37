. ./prelude.sh
bin=$1 owner=$2 user=$3 tls=$4
cd /
standby=$(conninfo "$5" "$6") last='' same=0
while [ "$same" -lt 20 ]; do
  state=$(run_sql "$standby" "SELECT CASE
      WHEN wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%' THEN 'blocked'
      WHEN wait_event LIKE 'Recovery%' OR pg_last_wal_replay_lsn() = pg_last_wal_receive_lsn() THEN ''
      ELSE pg_last_wal_replay_lsn()::text END
    FROM pg_stat_activity WHERE backend_type = 'startup'")
  [ -n "$state" ] || break
  if [ "$state" = "$last" ]; then same=$((same + 1)); else last=$state same=0; fi
  [ "$state" != blocked ] || run_sql "$standby" "SELECT 'ended transactions: ' || count(pg_terminate_backend(pid)) FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND xact_start < now() - interval '1s'"
  sleep 0.1
done
