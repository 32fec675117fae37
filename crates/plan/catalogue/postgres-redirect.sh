. ./prelude.sh
bin=$1 owner=$2 user=$3 tls=$4 host=$5 port=$6 standbys=$9 mode=${10}
cd /
primary=$(conninfo "$host" "$port") old="$(conninfo "$7" "$8") connect_timeout=2"
system=$(run_sql "$primary" 'SELECT system_identifier FROM pg_control_system()') || exit
drop_slot="SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = :'a' AND NOT active"

# The last value of a key counts. The string stays out of arguments, because it may have a password.
set_source() {
  run_sql "$standby" "SELECT format('ALTER SYSTEM SET primary_conninfo = %L', CASE
      WHEN own ~ '^postgres(ql)?://' THEN own || CASE WHEN own ~ '[?]' THEN '&' ELSE '?' END || format('hostaddr=&host=%s&port=%s', :'a', :'b')
      ELSE own || format(' hostaddr=%L host=%L port=%s', '', :'a', :'b') END)
    FROM regexp_replace(current_setting('primary_conninfo'), '[ ?&]hostaddr=(&|'''' )host=[^ &]+[ &]port=[0-9]+\$', '') own \gexec
    SELECT pg_reload_conf()" "$1" "$2" >/dev/null
}

streams() {
  timeline=$(run_sql "$primary replication=true" IDENTIFY_SYSTEM | cut -d'|' -f2) deadline=$(($(date +%s) + 30))
  until [ "$(run_sql "$standby" "SELECT status, sender_host, sender_port, received_tli FROM pg_stat_wal_receiver")" = "streaming|$host|$port|$timeline" ]; do
    [ "$(date +%s)" -lt "$deadline" ] || return
    sleep 0.2
  done
}

failed=0
for one in $(printf %s "$standbys" | tr , ' '); do
  standby=$(conninfo "${one%:*}" "${one##*:}")
  [ "$(run_sql "$standby" "SELECT system_identifier FROM pg_control_system() WHERE pg_is_in_recovery() AND current_setting('primary_conninfo') <> ''")" = "$system" ] ||
    { echo "$one does not answer, or is no streaming standby of this database" >&2; failed=1; continue; }
  [ "$mode" != ready ] || continue
  slot=$(run_sql "$standby" 'SHOW primary_slot_name')
  if run_sql "$primary" "SELECT pg_create_physical_replication_slot(:'a', true)
      WHERE :'a' <> '' AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = :'a')" "$slot" >/dev/null && set_source "$host" "$port" && streams; then
    echo "$one follows $host:$port"
    [ -z "$slot" ] || run_sql "$old" "$drop_slot" "$slot" >/dev/null 2>&1 || echo "the old primary keeps the slot $slot until its rebuild"
  else
    set_source "$7" "$8"; run_sql "$primary" "$drop_slot" "$slot" >/dev/null
    echo "$one cannot stream from $host:$port, and stays with $7:$8; read its log" >&2; failed=1
  fi
done
exit "$failed"
