# The server of the side, and what it says about itself.
# shellcheck disable=SC2034,SC2154
PATH=$PATH:/usr/sbin programs=mysqld data='' tls=$BATON_PARAM_TLS
if [ -z "$socket" ]; then
  [ -z "$config" ] || refuse "the side has a value config, so give it \`with: {socket: …}\` too"
  if [ -d /etc/mysql ]; then socket=/var/run/mysqld/mysqld.sock; else socket=/var/lib/mysql/mysql.sock; fi
fi
command -v mysql >/dev/null || refuse "the agent finds no program mysql; give the service \`with: {bin: …}\`"
login=$user password=${MYSQL_PWD-} patience=5

# Sends the SQL $1, and sets `said`.
send() {
  text=$1; shift
  said=$(timeout "$patience" mysql --no-defaults --connect-timeout=3 --binary-mode --default-character-set=utf8mb4 -NBr "$@" 2>&1 <<END
SET sql_mode = '', autocommit = 1, lock_wait_timeout = 2, group_concat_max_len = 1000000; $text
END
  ) || { said=${said:-"the server does not answer"}; return 1; }
}
ask() {
  MYSQL_PWD=$password send "$@" -u "$login" -S "$socket" && return
  # A new server has only this user.
  case $login/$said in root/*) return 1 ;; *'ERROR 1045'*) denied=$said ;; *) return 1 ;; esac
  MYSQL_PWD='' send "$@" -u root -S "$socket" || { case $said in *'ERROR 1045'* | *'ERROR 1698'*) said=$denied ;; esac; return 1; }
}
tell() { ask "$@" || { echo "$said" >&2; exit 1; }; }
ask_at() { send "$3" -u "$user" -h "$1" -P "$2" --protocol=tcp ${tls:+--ssl-mode=VERIFY_IDENTITY "--ssl-ca=$tls"}; }
is_absent() { case $said in *'ERROR 2002'*'(2)' | *'ERROR 2002'*'(111)') ;; *) return 1 ;; esac; }
quote() { printf "'%s'" "$(printf %s "$1" | sed "s/['\\\\]/\\\\&/g")"; }

# Sets `data` and `options` for a server that does not answer.
find_data() {
  options=$(mysqld ${config:+"--defaults-file=$config"} --print-defaults 2>/dev/null) || :
  data=$(printf '%s\n' "$options " | sed -n 's/.*--datadir=\([^ ]*\) .*/\1/p')
  data=${data:-/var/lib/mysql}
  pid=$(cat "$socket.lock" 2>/dev/null) || :
  ! grep -qsx mysqld "/proc/${pid:-0}/comm" || data=$(readlink "/proc/$pid/cwd") || :
}

# Adds the transactions of the set $1 to `position`: those of the server $2 if $3 is 1, and all others if it is 0.
count() {
  blanks=$IFS IFS=,
  for part in $1; do
    [ "$(case $part in "$2":*) echo 1 ;; *) echo 0 ;; esac)" = "$3" ] || continue
    IFS=:
    for range in ${part#*:}; do case $range in [0-9]*) position=$((position + ${range#*-} - ${range%-*} + 1)) ;; esac; done
    IFS=,
  done
  IFS=$blanks
}

enabled_events="(SELECT IFNULL(GROUP_CONCAT(HEX(CONCAT(event_schema, '.', event_name)) ORDER BY 1), '') FROM information_schema.events WHERE status = 'ENABLED')"
own_tables="FROM information_schema.tables WHERE table_schema NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema', 'baton')"
other_engines="SELECT CONCAT('the table ', table_schema, '.', table_name, ' has the engine ', engine, ', and a clone would leave it empty; convert it to InnoDB')
  $own_tables AND engine NOT IN ('InnoDB', 'MEMORY', 'BLACKHOLE', 'FEDERATED', 'MRG_MYISAM') LIMIT 3"
channel="FROM performance_schema.replication_connection_status WHERE channel_name = ''"
received="IFNULL((SELECT received_transaction_set $channel), '')"

# The table `baton.lineage` names the last promotion, its server and the transactions before it. A copy receives it like any row.
# A transaction can reach a copy before it is committed, so the position includes those that are under way.
read_state() {
  ask "SET @lineage = '', @writer = '', @base = '', @events = '';
    SELECT lineage, writer, base, events INTO @lineage, @writer, @base, @events FROM baton.lineage;
    SET @owned = REGEXP_REPLACE(@@GLOBAL.gtid_owned, '#[0-9]+', ''), @applies = EXISTS (SELECT 1 FROM performance_schema.replication_applier_status WHERE channel_name = '' AND service_state = 'ON');
    SET @queued = IF(@applies, $received, ''), @executed = @@GLOBAL.gtid_executed;
    SELECT REPLACE(CONCAT_WS('|', 'state', @@version, @@read_only, @@super_read_only, @@server_uuid, @lineage, @writer, @base, GTID_SUBTRACT(CONCAT_WS(',', @executed, @queued, @owned), ''),
      GTID_SUBTRACT(GTID_SUBTRACT(@executed, GTID_SUBTRACT(@executed, CONCAT(@@server_uuid, ':1-9223372036854775806'))), @base),
      @applies, IFNULL((SELECT service_state $channel), ''), IFNULL((SELECT source_uuid $channel), ''), IF(@@read_only, 1, @events = $enabled_events),
      EXISTS (SELECT 1 FROM performance_schema.persisted_variables WHERE variable_name = 'super_read_only' AND variable_value IN ('ON', '1')), @@datadir), CHAR(10), '')" --force || return
  row=''
  while read -r line; do
    case $line in state\|*) row=$line ;; 'ERROR 1146'* | 'ERROR 1049'*) ;; ERROR*) said=$line; return 1 ;; esac
  done <<END
$said
END
  IFS='|' read -r _ version read_only super_read_only uuid lineage writer base known errant applies link source has_events is_guarded data <<END
$row
END
  [ -n "$data" ] || return
  data=${data%/}
  [ "$writer" != "$uuid" ] || errant=''
  case $version in
    8.0.1[0-9]* | 8.0.2[0-2]*) replica=SLAVE option=MASTER change='CHANGE MASTER TO' ;;
    *) replica=REPLICA option=SOURCE change='CHANGE REPLICATION SOURCE TO' ;;
  esac
}
require_state() { read_state || { echo "$said" >&2; exit 1; }; }

# Makes $1 the lineage, with the transactions $2 before it.
write_lineage() {
  remember "$data/baton.lineage" "$1|$uuid|$2"
  tell "CREATE DATABASE IF NOT EXISTS baton;
    CREATE TABLE IF NOT EXISTS baton.canary (sender VARCHAR(64) PRIMARY KEY, count BIGINT NOT NULL);
    CREATE TABLE IF NOT EXISTS baton.lineage (id INT PRIMARY KEY, lineage TEXT NOT NULL, writer TEXT NOT NULL, base LONGTEXT NOT NULL, events LONGTEXT NOT NULL);
    INSERT INTO baton.lineage VALUES (1, $(quote "$1"), '$uuid', $(quote "$2"), '') ON DUPLICATE KEY UPDATE lineage = $(quote "$1"), writer = '$uuid', base = $(quote "$2")"
}
begin_lineage() { id=$(new_id) family=${lineage%/*}; write_lineage "${family:-$id}/$id" "$known"; }

require_setup() {
  tell 'SELECT @@version'
  case $said in *MariaDB* | [1-7].* | 8.0.1[0-6]* | 8.0.[0-9]-*) refuse "the server has version $said, and Baton needs MySQL 8.0.17 or later" ;; esac
  [ "$(printf %s "$password" | wc -c)" -le 32 ] || refuse "the password has more than 32 bytes, which MySQL does not accept for replication"
  tell "WITH setting AS (SELECT LOWER(variable_name) name, variable_value value FROM performance_schema.global_variables)
    SELECT CONCAT('the server has ', name, ' = ', value, ', and Baton needs ', wanted) FROM setting JOIN (SELECT 'port' name, '$port' wanted
        UNION SELECT 'gtid_mode', 'ON' UNION SELECT 'log_bin', 'ON' UNION SELECT 'log_slave_updates', 'ON' UNION SELECT 'log_replica_updates', 'ON'
        UNION SELECT 'persisted_globals_load', 'ON') rule USING (name) WHERE value <> wanted
    UNION SELECT 'Baton needs the performance_schema' FROM DUAL WHERE NOT @@performance_schema
    UNION SELECT 'the X plugin would take writes while the port is closed; set mysqlx = OFF, or mysqlx_bind_address = 127.0.0.1'
      FROM setting WHERE name = 'mysqlx_bind_address' AND value NOT IN ('127.0.0.1', 'localhost', '::1')
    UNION SELECT 'the server has semi-synchronous replication; give the service \`with: {synchronous: true}\`, or turn that off'
      FROM setting WHERE name RLIKE '^rpl_semi_sync_(source|master)_enabled' AND value = 'ON' AND NOT $BATON_PARAM_SYNCHRONOUS
    UNION SELECT 'synchronous commit needs MySQL 8.0.26, and the plugins semisync_source and semisync_replica in place of the older ones'
      FROM setting WHERE (name RLIKE '^rpl_semi_sync_(master|slave)_enabled' OR name = 'version' AND value RLIKE '^8.0.(1|2[0-5])') AND $BATON_PARAM_SYNCHRONOUS
    UNION SELECT CONCAT('the server has the replication channel ', channel_name, ', which a failover would leave behind')
      FROM performance_schema.replication_connection_configuration WHERE channel_name <> ''
    UNION ($other_engines)
    UNION SELECT 'the server is a delayed replica, which cannot take over in time' FROM performance_schema.replication_applier_configuration WHERE desired_delay > 0
    UNION SELECT 'the server has replication filters, so it is no complete copy' FROM performance_schema.replication_applier_global_filters
    UNION SELECT 'the server has replication filters, so it is no complete copy' FROM performance_schema.replication_applier_filters"
  [ -z "$said" ] || refuse "$said"
}
