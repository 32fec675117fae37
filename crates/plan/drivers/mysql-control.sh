# Changes the server of the side.
# shellcheck disable=SC2154
end_sessions() {
  ask "SELECT CONCAT('KILL ', id, ';') FROM information_schema.processlist
    WHERE id <> CONNECTION_ID() AND user NOT IN ('system user', 'unauthenticated user') AND command NOT IN ('Daemon', 'Binlog Dump', 'Binlog Dump GTID')" && ask "$said" --force
}

# A server that waits for replicas of its own could commit nothing.
commit_alone() {
  ask "SELECT CONCAT('SET GLOBAL ', variable_name, ' = OFF;') FROM performance_schema.global_variables WHERE variable_name RLIKE '^rpl_semi_sync_(source|master)_enabled'" &&
    { [ -z "$said" ] || ask "$said"; }
}

# The SQL that installs the plugin $1 from the file $2, unless the server has it.
install_plugin() {
  echo "SET @sql = IF(EXISTS (SELECT 1 FROM information_schema.plugins WHERE plugin_name = '$1'), 'DO 0', 'INSTALL PLUGIN $1 SONAME ''$2'''); PREPARE own FROM @sql; EXECUTE own;"
}

launch_server() {
  # The usual files may belong to another server.
  case "$options " in *"--socket=$socket "* | *"--socket=/var$socket "*) ;; *--socket=*) refuse "${config:-my.cnf} starts a server with another socket than $socket; correct the value config" ;; *)
    [ -z "$BATON_PARAM_SOCKET" ] || refuse "${config:-my.cnf} starts no server with the socket $socket; correct the value config" ;;
  esac
  as env -u MYSQL_PWD mysqld ${config:+"--defaults-file=$config"} --user="$owner" --daemonize </dev/null >/dev/null &
  # A person may start the server at the same time. This one then waits long for its files.
  while [ -e "/proc/$!/cwd" ] && ! ask 'DO 0'; do sleep 0.1; done
}

bring_up() {
  until ask 'DO 0'; do
    case $said in *'ERROR 2013'* | *'ERROR 1053'*) ;; *) is_absent || { echo "$said" >&2; return 1; } ;; esac
    find_data
    if [ -n "$(find_pids)" ]; then sleep 0.1; continue; fi
    [ -z "${has_tried-}" ] || { echo "the server has stopped again; read its error log" >&2; return 1; }
    has_tried=true
    # The unit of a package would make a new database, which takes writes.
    [ -e "$data/mysql.ibd" ] || refuse "$data has no database, or the user $(id -un) cannot read it"
    start_by_unit 'mysql*.service' || return
  done
  has_tried=''
}
