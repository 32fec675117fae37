. ./prelude.sh
. ../drivers/server.sh
. ../drivers/mysql.sh
. ../drivers/mysql-control.sh
primary=$BATON_PRIMARY_HOST:$BATON_PRIMARY_PORT patience=60
# While this command runs, the side cannot take over. So it ends when the primary is gone.
ask_primary() { patience=5 ask_at "$BATON_PRIMARY_HOST" "$BATON_PRIMARY_PORT" "$1" || { echo "the primary at $primary fails: $said" >&2; exit 1; }; }
subtract() { tell "SELECT REPLACE(GTID_SUBTRACT($1, $2), CHAR(10), '')"; }
client() { program=$1; shift; "$program" --no-defaults -u "$user" -S "$socket" "$@"; }

# Saves the transactions $1, or the whole database if the log lacks some of them.
save() {
  subtract "'$1'" "GTID_SUBTRACT('$1', @@GLOBAL.gtid_purged)"
  if [ -n "$said" ]; then
    client mysqldump --all-databases --single-transaction --routines --events --set-gtid-purged=OFF
  else
    tell 'SELECT @@log_bin_index'
    (cd "$data" && tr '\n' '\0' <"$said" | xargs -0 mysqlbinlog --no-defaults --verbose --include-gtids="$1")
  fi
}

clone() {
  echo "this side gets a new copy, because $1"
  ask_primary "$other_engines"
  [ -z "$said" ] || refuse "$said"
  ask_primary "$(install_plugin clone mysql_clone.so)"
  rm -f "$data/baton.lineage"
  # Without its lineage and its channel, an unfinished copy cannot pass for a whole one.
  tell "RESET $replica ALL; SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; DROP TABLE IF EXISTS baton.lineage; $(install_plugin clone mysql_clone.so)
    SET GLOBAL clone_valid_donor_list = '$primary'; ${tls:+SET GLOBAL clone_ssl_ca = $(quote "$tls");}"
  # The server ends afterwards. Error 3707 says that nothing will start it again. A primary gives one clone at a time.
  until patience=43200 ask "CLONE INSTANCE FROM '$user'@'$BATON_PRIMARY_HOST':$BATON_PRIMARY_PORT IDENTIFIED BY $(quote "$password")"; do
    case $said in *'ERROR 3707'* | *'ERROR 2013'*) break ;; *'Too many concurrent clone'*) sleep 2 ;; *) echo "$said" >&2; exit 1 ;; esac
  done
  old=$(find_pids)
  while [ -n "$old" ] && [ "$(find_pids)" = "$old" ]; do sleep 0.1; done
  bring_up
  commit_alone
}

# Returns 1 if the copy cannot go on from its data.
replicate() {
  # A replica confirms transactions only if the primary had its plugin when it connected.
  if [ "$BATON_PARAM_SYNCHRONOUS" = true ]; then
    ask_primary "$(install_plugin rpl_semi_sync_source semisync_source.so)"
    tell "SET GLOBAL super_read_only = OFF; $(install_plugin rpl_semi_sync_replica semisync_replica.so) SET PERSIST rpl_semi_sync_replica_enabled = ON"
  fi
  tell "SET GLOBAL super_read_only = ON; STOP $replica; RESET $replica;
    $change ${option}_HOST = '$BATON_PRIMARY_HOST', ${option}_PORT = $BATON_PRIMARY_PORT, ${option}_USER = '$user', ${option}_PASSWORD = $(quote "$password"),
      ${option}_AUTO_POSITION = 1, ${option}_CONNECT_RETRY = 1, GET_${option}_PUBLIC_KEY = 1, ${option}_SSL = $has_tls
      ${tls:+, ${option}_SSL_CA = $(quote "$tls"), ${option}_SSL_VERIFY_SERVER_CERT = 1};
    START $replica"
  ask_primary 'SELECT REPLACE(@@GLOBAL.gtid_executed, CHAR(10), "")'
  goal=$said
  while :; do
    tell "DO WAIT_FOR_EXECUTED_GTID_SET('$goal', 1); SELECT last_error_message FROM performance_schema.replication_applier_status_by_worker WHERE last_error_number"
    [ -z "$said" ] || return 1
    tell "SELECT last_error_number, last_error_message $channel AND last_error_number"
    case $said in '') ;; 1236* | 13114*) return 1 ;; *) echo "$said" >&2; exit 1 ;; esac
    require_state
    [ "$lineage/$link" != "$wanted/ON" ] || return 0
    ask_primary 'SELECT lineage FROM baton.lineage'
    wanted=$said
  done
}

ask_primary "SELECT REPLACE(CONCAT_WS('|', lineage, base, @@GLOBAL.gtid_executed, @@server_id, @@server_uuid,
  (SELECT variable_value <> '' FROM performance_schema.session_status WHERE variable_name = 'Ssl_cipher')), CHAR(10), '') FROM baton.lineage"
IFS='|' read -r wanted shared newest primary_id primary_uuid has_tls <<END
$said
END
if ! ask 'DO 0' && is_absent && find_data && [ -d "$data" ] && { is_empty "$data" || [ -e "$BATON_PARAM_SCRATCH/baton-$BATON_SERVICE-$BATON_REGION.new" ]; }; then
  owner=$(stat -Lc %U "$data")
  : >"$BATON_PARAM_SCRATCH/baton-$BATON_SERVICE-$BATON_REGION.new"
  kill_server
  find "$data/" -mindepth 1 ! -path '*/lost+found*' -delete
  as env -u MYSQL_PWD mysqld ${config:+"--defaults-file=$config"} --user="$owner" --initialize-insecure
  rm "$BATON_PARAM_SCRATCH/baton-$BATON_SERVICE-$BATON_REGION.new"
fi
bring_up
end_sessions || :
commit_alone || :
# The replica must be able to receive the conversion of a table.
(other_engines="SELECT 1 FROM DUAL WHERE FALSE"; require_setup)
require_state
tell "SET PERSIST super_read_only = ON; STOP $replica; SELECT @@server_id"
[ "$said" != "$primary_id" ] && [ "$uuid" != "$primary_uuid" ] || refuse "this server has the server_id or the server_uuid of the primary; give it its own"

# After a promotion, the primary may have used the numbers of lost transactions again.
if [ "${lineage:-$wanted}" = "$wanted" ]; then ask_primary 'SELECT REPLACE(@@GLOBAL.gtid_executed, CHAR(10), "")'; shared=$said; fi
subtract @@GLOBAL.gtid_executed "'$shared'"
extra=$said
# A copy that has stayed connected may have the first transactions of the new lineage.
if [ -n "$extra" ] && [ "$source" = "$primary_uuid" ] && [ "$writer" != "$primary_uuid" ]; then subtract "'$extra'" "'$newest'"; extra=$said; fi
saved=$BATON_PARAM_SCRATCH/baton-$BATON_SERVICE-$BATON_REGION-discarded-$(printf %s "$extra" | cksum | cut -d' ' -f1).sql
tell "SELECT COUNT(*) $own_tables"
if [ -n "$extra" ] && [ "$said" != 0 ] && [ ! -e "$saved" ]; then
  subtract "'$errant'" "'$newest'"
  if [ "$BATON_DISCARD" != all ] && { [ -n "$said" ] || [ "${lineage%/*}" != "${wanted%/*}" ]; }; then
    echo "this server has transactions that the primary lacks: $extra" >&2
    exit 77
  fi
  part=$(mktemp "$saved.XXXXXX")
  save "$extra" >"$part" && sync "$part" && mv "$part" "$saved" || { rm -f "$part"; echo "the transactions $extra cannot be saved in $BATON_PARAM_SCRATCH" >&2; exit 1; }
  echo "the primary lacks the transactions $extra; they are saved in $saved"
fi
# The primary has received these since, so they are errant no longer.
[ -z "$errant" ] || [ -n "$extra" ] || ask_primary 'UPDATE baton.lineage SET base = REPLACE(@@GLOBAL.gtid_executed, CHAR(10), "")'

if [ -n "$extra" ]; then
  clone 'it has transactions that the primary lacks'
elif [ -z "$lineage$link" ]; then
  clone 'it has none'
elif replicate; then
  exit
else
  why=$said
  tell "STOP $replica"
  # A new copy would not help.
  case $why in *'No space'* | *'is full'*) echo "$why" >&2; exit 1 ;; esac
  clone "its replication fails: $why"
fi
replicate || { echo "$said" >&2; exit 1; }
