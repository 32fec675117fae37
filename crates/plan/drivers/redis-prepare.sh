. ./prelude.sh
. ../drivers/server.sh
. ../drivers/redis.sh
require_setup
tell INFO persistence
[ "$(field rdb_last_bgsave_status)$(field aof_last_write_status)" = okok ] || refuse "the server cannot write its files in $data, so it refuses writes as a primary"
tell INFO replication
[ "$(field role)" = master ] || exit 0
wanted=$(field master_repl_offset) replid=$(field master_replid) deadline=$(($(date +%s) + 10))
until send 3 -h "$BATON_STANDBY_HOST" -p "$BATON_STANDBY_PORT" INFO replication && [ "$(field master_replid)" = "$replid" ] && [ "$(field master_repl_offset)" -ge "$wanted" ]; do
  link=$(field master_link_status)
  [ -z "$link" ] || said="its link is $link"
  [ "$(date +%s)" -lt "$deadline" ] || refuse "the copy at $BATON_STANDBY_HOST:$BATON_STANDBY_PORT has not caught up within ten seconds: $said"
  sleep 0.1
done
