. ./prelude.sh
. ../drivers/server.sh
. ../drivers/redis.sh
. ../drivers/redis-mark.sh
# The server stays up as a replica of nobody, so that it keeps its data without loading it again.
if [ "$BATON_MODE" = graceful ] && [ "$BATON_STANDBY_HOST:$BATON_STANDBY_PORT" != "$host:$port" ] && read_mark; then
  trap 'ask CLIENT UNPAUSE || :' EXIT
  tell CLIENT PAUSE 10000 WRITE
  tell INFO replication
  last_write=$(field master_repl_offset) deadline=$(($(date +%s) + 5))
  until send 2 -h "$BATON_STANDBY_HOST" -p "$BATON_STANDBY_PORT" INFO replication && [ "$(field master_repl_offset)" -ge "$last_write" ]; do
    [ "$(date +%s)" -lt "$deadline" ] || refuse "the copy at $BATON_STANDBY_HOST has not received the last writes within five seconds, so this side goes on serving"
    sleep 0.01
  done
fi
# shellcheck disable=SC2086 # It is a host and a port.
ask REPLICAOF $nowhere || { guard_restarts || :; kill_server; ! ask PING && is_absent || { echo "the server cannot be stopped: $said" >&2; exit 1; }; }
