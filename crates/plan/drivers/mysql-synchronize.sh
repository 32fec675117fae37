. ./prelude.sh
. ../drivers/server.sh
. ../drivers/mysql.sh
. ../drivers/mysql-control.sh
if [ "$BATON_COMMITS" = alone ]; then
  commit_alone || { echo "$said" >&2; exit 1; }
  exit
fi
# With a shorter timeout, the server would go on alone without telling Baton.
tell "SET GLOBAL rpl_semi_sync_source_timeout = 4294967295, GLOBAL rpl_semi_sync_source_wait_point = AFTER_SYNC, GLOBAL rpl_semi_sync_source_wait_no_replica = ON,
    GLOBAL rpl_semi_sync_source_wait_for_replica_count = 1"
for _ in $(seq 30); do
  tell "SELECT variable_value FROM performance_schema.global_status WHERE variable_name = 'Rpl_semi_sync_source_clients'"
  [ "$said" = 0 ] || { tell 'SET GLOBAL rpl_semi_sync_source_enabled = ON'; exit; }
  sleep 0.1
done
echo "no replica confirms transactions; read its error log" >&2
exit 1
