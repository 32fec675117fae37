. ./prelude.sh
bin=$1 owner=$2 user=$3 tls=$4 data=$9 lose_slots=${10} mode=${11} has_keeper=${12}
[ "${BATON_DRILL-}" != true ] || mode=ready
cd /
standby=$(conninfo "$5" "$6") primary=$(conninfo "$7" "$8")
[ "$mode" = graceful ] || primary="$primary connect_timeout=2"

object() { if [ "$mode" = ungraceful ]; then echo "warning: $1" >&2; else refuse "$1"; fi; }

check_host() {
  remedy="follow the first lines of the kit's baton-agent.conf"
  as test -O "$data" -a -f "$data/PG_VERSION" || { object "$data is no data directory of the user $(as id -un); correct the path, or $remedy"; return; }
  # The replay pauses at such a limit, and a promotion then shuts the server down.
  low=$(as env LC_ALL=C "$bin/pg_controldata" "$data" | sed -n 's/_xact/_transaction/; s/ setting://p' | low_limit)
  [ -z "$low" ] || refuse "$low"
  find_server
  if [ -n "$unit" ]; then
    can_manage_unit || object "the user $(id -un) may not start and stop $unit; $remedy"
    why=$(start_guard_problem)
    [ -z "$why" ] || object "$why"
  elif [ -d /run/systemd/system ]; then
    other=$(sed -n 's,.*/\([^/]*\.service\)$,\1,p' "/proc/$(server_pid)/cgroup" | head -n 1)
    [ -z "$other" ] || [ "$(systemctl show -p MainPID --value "$other")" != "$(server_pid)" ] ||
      object "Baton could not find $other once it is stopped; begin its name with postgresql, and give it Environment=PGDATA=$data"
  fi
}

check_standby() {
  run_sql "$standby replication=true" IDENTIFY_SYSTEM >/dev/null || object "the standby refuses replication from this host; check its pg_hba.conf"
  names=$(run_sql "$standby" 'SHOW synchronous_standby_names')
  [ "$(standbys_needed "$names")" -le 1 ] ||
    object "commits on the new primary would wait for $names, but only the old one follows it; lower synchronous_standby_names on the standby"
  [ -z "$names" ] || [ "$(run_sql "$standby" "SELECT current_setting('allow_alter_system', true)")" != off ] ||
    object "commits on the new primary could not go on without a standby, because allow_alter_system is off; turn it on in both servers"
  slots=$(run_sql "$standby" "SELECT current_setting('synchronized_standby_slots', true)")
  case $slots in *,*)
    object "the subscribers of the new primary would wait for the slots $slots; Baton can provide only one such slot" ;;
  esac
  # A real move goes on: a stop ends the subscriptions, and a refusal would only prolong an outage.
  [ "$mode/$has_keeper" = ready/true ] || return 0
  [ -x "$bin/pg_waldump" ] || refuse "$bin lacks pg_waldump, which an automatic rebuild needs; install PostgreSQL's package contrib"
  feeds=$(run_sql "$standby" "SELECT string_agg(subname, ', ') FROM pg_subscription WHERE subenabled")
  [ -z "$feeds" ] ||
    refuse "a primary that its lease has closed would go on consuming the subscriptions $feeds, and the new one would skip those rows; disable them, or use the kit without automatic=true"
  for server in "$standby" "$primary"; do
    [ "$(run_sql "$server" 'SHOW update_process_title')" != off ] ||
      refuse "a closed primary would not hand over its log, because update_process_title is off; turn it on in both servers"
  done
}

check_primary() {
  wanted=$(server_limits "$primary") || { [ "$mode" != graceful ] || refuse "the primary does not answer; if it is gone, start an ungraceful run"; return; }
  # Both servers answer, so one of them must be the process that this directory names.
  server_runs && ! server_is_hidden ||
    object "this agent sees no server process of $data; correct the path, or run the agent in the server's container"
  low=$(echo "$wanted" | low_limit)
  [ -z "$low" ] || object "$low"
  slots="SELECT string_agg(slot_name, ', ') FROM pg_replication_slots
    WHERE slot_type = 'logical' AND NOT temporary AND slot_name <> ALL (string_to_array(:'a', ', '))"
  lost=$(run_sql "$primary" "$slots" "$(run_sql "$standby" "$slots")") || object "the primary does not list its slots"
  if [ -n "$lost" ] && [ "$lose_slots" = true ]; then echo "these logical slots will be lost: $lost"
  elif [ -n "$lost" ]; then object "a move would lose the logical slots $lost; drop them, or accept that with the value lose-slots=true"; fi
  [ "$mode" != ungraceful ] || return 0
  lost=$(run_sql "$primary" 'SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate' | while IFS= read -r database; do
    run_sql "$primary $(conninfo_pair dbname "$database")" "SELECT current_database() || '.' || oid::regclass FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'" || :
  done | head -n 10 | paste -sd ' ')
  if [ -n "$lost" ] && [ "$lose_slots" = true ]; then echo "these unlogged tables will be emptied: $lost"
  elif [ -n "$lost" ]; then object "a move would empty the unlogged tables $lost; make them logged, or accept that with the value lose-slots=true"; fi
}

# Whether the SQL $2 on the server $1 becomes true within about ten seconds, for the primary's present position.
reaches() {
  position=$(run_sql "$primary" 'SELECT pg_current_wal_flush_lsn()') || return
  deadline=$(($(date +%s) + 11))
  until [ "$(run_sql "$1" "$2" "$position")" = t ]; do
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    sleep 0.1
  done
}

limits=$(server_limits "$standby" 2>&1) || {
  why=$(echo "$limits" | sed 's/.* failed: //' | tr -s '\n\t' '  ')
  object "psql cannot ask the standby: ${why% }"
  exit
}
limits=$(echo "$limits" | sed -n '/^max_/p')
check_host
check_standby
# In an outage, clients would wait for a dead primary only for the sake of warnings.
[ "$mode" = ungraceful ] && ! timeout 0.7 "$bin/pg_isready" -q -h "$7" -p "$8" -U "$user" -d postgres || check_primary
[ "$mode" = graceful ] && [ "$(control 'Database cluster state')" = "in production" ] || exit 0

[ "$(df -Pk "$data" "$data/pg_wal/" | awk 'NR > 1 && $4 < 16384')" = '' ] ||
  refuse "the disk of $data is full, so a checkpoint could crash the server; make room, or move with --mode ungraceful"
# A checkpoint shortens the stop, but may remove log that the standby has not received.
reaches "$standby" "SELECT pg_last_wal_receive_lsn() >= :'a'" || refuse "the standby is more than ten seconds behind; try again when it has caught up"
run_sql "$primary" CHECKPOINT
reaches "$standby" "SELECT pg_last_wal_replay_lsn() >= :'a'" ||
  refuse "the standby's replay is more than ten seconds behind; end the queries that block it, or wait until it has caught up"
stalled="pg_replication_slots JOIN pg_stat_replication ON pid = active_pid WHERE slot_type = 'logical' AND coalesce(write_lsn, '0/0') < :'a'"
reaches "$primary" "SELECT count(*) = 0 FROM $stalled" ||
  run_sql "$primary" "SELECT 'disconnected: ' || slot_name, pg_terminate_backend(pid) FROM $stalled" "$position"
