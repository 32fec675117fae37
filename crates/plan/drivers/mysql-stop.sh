. ./prelude.sh
. ../drivers/server.sh
. ../drivers/mysql.sh
. ../drivers/mysql-control.sh
# The server stays up and becomes read-only, which is much faster than a restart. Writes that are under way get two seconds.
read_only() { ask 'SET PERSIST super_read_only = ON; SELECT REPLACE(@@GLOBAL.gtid_executed, CHAR(10), "")'; }
if [ "$BATON_MODE" != graceful ] || [ "$BATON_STANDBY_HOST:$BATON_STANDBY_PORT" = "$host:$port" ]; then
  patience=3
  if end_sessions && commit_alone && read_only; then exit; fi
  find_data
  kill_server
  ! ask 'DO 0' && is_absent || { echo "the server cannot be stopped: $said" >&2; exit 1; }
  exit
fi
read_only || is_absent || { end_sessions && read_only; } || refuse "the primary cannot become read-only, so it goes on serving: $said"
! is_absent || exit 0
# The closed port will cut the replication too.
last=$said deadline=$(($(date +%s) + 5))
until ask_at "$BATON_STANDBY_HOST" "$BATON_STANDBY_PORT" "SELECT GTID_SUBSET('$last', CONCAT_WS(',', @@GLOBAL.gtid_executed, $received))" && [ "$said" = 1 ]; do
  [ "$(date +%s)" -lt "$deadline" ] || { echo "the copy at $BATON_STANDBY_HOST has not received the last transactions within five seconds" >&2; exit 1; }
  sleep 0.02
done
