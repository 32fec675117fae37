. ./prelude.sh
. ../drivers/server.sh
. ../drivers/mysql.sh
. ../drivers/mysql-control.sh
patience=60
require_state
# A backup's lock or a long query would hold up the rest of the replay.
end_sessions || :
commit_alone || :
if [ "$applies" = 1 ]; then
  tell "STOP $replica IO_THREAD FOR CHANNEL ''"
  until tell "SELECT WAIT_FOR_EXECUTED_GTID_SET($received, 1)"; [ "$said" = 0 ]; do
    require_state
    [ "$applies" = 1 ] || { echo "the replica has stopped applying its log; read SHOW $replica STATUS" >&2; exit 1; }
    end_sessions || :
  done
fi
[ -z "$link" ] || tell "STOP $replica FOR CHANNEL ''; RESET $replica ALL FOR CHANNEL ''"
tell 'SET PERSIST_ONLY super_read_only = ON; SET GLOBAL read_only = ON; SET GLOBAL super_read_only = OFF'
require_state
begin_lineage
# shellcheck disable=SC2016 # The backticks quote names in SQL.
tell 'SELECT CONCAT("ALTER DEFINER = ", QUOTE(LEFT(definer, CHAR_LENGTH(definer) - CHAR_LENGTH(SUBSTRING_INDEX(definer, "@", -1)) - 1)), "@", QUOTE(SUBSTRING_INDEX(definer, "@", -1)),
    " EVENT `", REPLACE(event_schema, "`", "``"), "`.`", REPLACE(event_name, "`", "``"), "` ENABLE;")
  FROM information_schema.events, baton.lineage WHERE status <> "ENABLED" AND FIND_IN_SET(HEX(CONCAT(event_schema, ".", event_name)), events)'
[ -z "$said" ] || ask "$said" --force || :
[ -z "$said" ] || echo "warning: an event stays disabled: $said" >&2
tell 'SET GLOBAL read_only = OFF'
