. ./prelude.sh
. ../drivers/server.sh
. ../drivers/mysql.sh
require_setup
require_state
[ "$read_only" = 0 ] || [ -z "$errant" ] || refuse "the replica has errant transactions: $errant"
# `ready` asks only the side that would take over.
[ "$read_only" = 0 ] || { [ "$BATON_MODE" = ready ] && ask_at "$BATON_PRIMARY_HOST" "$BATON_PRIMARY_PORT" 'SELECT REPLACE(@@GLOBAL.gtid_executed, CHAR(10), "")'; } || exit 0
if [ "$read_only" = 1 ]; then
  tell "SELECT WAIT_FOR_EXECUTED_GTID_SET('$said', 3)"
  [ "$said" = 0 ] || refuse "the replica has not applied the primary's transactions within three seconds; a backup's lock or a long query may hold it up"
  exit
fi
deadline=$(($(date +%s) + 10))
while :; do
  # Ending such a transaction would keep all clients waiting for its rollback.
  tell "SELECT CONCAT('the session ', trx_mysql_thread_id, ' has been writing for ', TIMESTAMPDIFF(SECOND, trx_started, NOW()), ' seconds; let it end, or end it')
    FROM information_schema.innodb_trx WHERE trx_rows_modified > 0 AND trx_started < NOW() - INTERVAL 2 SECOND LIMIT 1"
  why=$said
  tell 'SELECT REPLACE(@@GLOBAL.gtid_executed, CHAR(10), "")'
  if ! ask_at "$BATON_STANDBY_HOST" "$BATON_STANDBY_PORT" "SELECT WAIT_FOR_EXECUTED_GTID_SET('$said', 2)"; then
    why="the copy at $BATON_STANDBY_HOST:$BATON_STANDBY_PORT fails: $said"
  elif [ "$said" != 0 ]; then
    why="the copy at $BATON_STANDBY_HOST has not caught up within ten seconds; a backup's lock or a long query may hold it up"
  fi
  [ -n "$why" ] || exit 0
  [ "$(date +%s)" -lt "$deadline" ] || refuse "$why"
  sleep 0.2
done
