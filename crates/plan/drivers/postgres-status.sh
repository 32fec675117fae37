. ./prelude.sh
. ../drivers/postgres.sh

# Sets `lineage`. Two promotions can choose the same timeline, so it includes the place at which that began.
find_lineage() {
  history=''
  for file in "$data"/pg_wal/????????.history; do [ ! -r "$file" ] || history=$file; done
  timeline=${history##*/} fork=0/0
  [ -z "$history" ] || while read -r _ place _; do fork=${place:-$fork}; done <"$history"
  timeline=${timeline:-1.history}
  lineage=$1/$((0x${timeline%.history}))-${fork%/*}-${fork#*/}
}

# With a wrong `data`, a server that runs would count as stopped.
require_silent_port() {
  "$bin/pg_isready" -q -t 1 -h "$host" -p "$port" -U "$user" || [ $? = 1 ] || return 0
  refuse "a server answers at $host:$port, but none runs in $data; correct the value data"
}

report_from_files() {
  system=$(control 'Database system identifier' 2>/dev/null)
  position=$([ -z "$system" ] || end_of_log)
  [ -z "$position" ] || { find_lineage "$system"; output "position=$position" "lineage=$lineage"; }
  output "role=$1"
  exit
}

[ -r "$data" ] || [ ! -e "$data" ] || refuse "the user $(id -un) cannot read $data; run the agent as root or as $owner"
if [ ! -f "$data/PG_VERSION" ] || is_incomplete; then
  [ -f "$data/PG_VERSION" ] || require_silent_port
  output role=stopped
  exit
fi
pid='' socket='' state=''
[ ! -r "$data/postmaster.pid" ] || { read -r pid; read -r _; read -r _; read -r _; read -r socket; read -r _; read -r _; read -r state; } <"$data/postmaster.pid" || :
if [ -z "$pid" ] || ! [ "/proc/$pid/cwd" -ef "$data" ]; then
  server_runs || { require_visible_server; require_silent_port; report_from_files stopped; }
fi
case $state in
  ready | standby) ;;
  # Only the archiver is left after the last record.
  stopping) if [ "$(control 'Database cluster state')" = "shut down" ]; then report_from_files stopped; fi; output role=starting; exit ;;
  *) output role=starting; exit ;;
esac
[ ! -e "$data/promote" ] || { output role=starting; exit; }

# Planning the views of statistics costs more than all the rest.
# After a change of the timeline, the receiver shows its `conninfo` as it was written, with quotes.
# A receiver that replays nothing, or reads one database, is no side.
# A slot of a side that has left or stays away would fill the disk, and no other command runs meanwhile.
sql="SELECT count(pg_drop_replication_slot(slot_name)) AS dropped FROM pg_get_replication_slots()
  WHERE slot_name ~ '^baton_' AND slot_type = 'physical' AND NOT active
    AND (translate(substr(slot_name, 7), '_', '-') <> ALL (string_to_array('$BATON_SIDES', ','))
      OR CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn > pg_size_bytes('$BATON_PARAM_KEEP_LOG')) \\gset
SELECT current_setting('synchronous_standby_names') <> '' AND NOT pg_is_in_recovery() AS waits,
  coalesce(translate(replace(substring(current_setting('synchronous_standby_names') FROM '^ANY 1 \\((baton_\\w+(,baton_\\w+)*)\\)\$'), 'baton_', ''), '_', '-'), '') AS awaits,
  CASE WHEN :'a' = 'true' OR current_setting('baton.synchronous_standby_names', true) <> '' THEN 'alone' ELSE '' END AS commits \\gset
\\if :waits
SELECT CASE WHEN :'b' = 'true' AND (NOT EXISTS (SELECT FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum'))
      OR EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < now() - interval '3s') AND NOT EXISTS
        (SELECT FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum') AND reply_time > now() - interval '3s')) THEN 'blocked'
    WHEN $is_named AND :'awaits' = '' THEN 'alone'
    WHEN EXISTS (SELECT FROM pg_stat_replication JOIN pg_stat_activity USING (pid) WHERE sync_state <> 'async' AND (replay_lsn IS NULL OR datid IS NOT NULL)) THEN ''
    WHEN current_setting('synchronous_commit') IN ('on', 'remote_apply') AND NOT EXISTS
        (SELECT FROM pg_db_role_setting, unnest(setconfig) setting WHERE setting ~* '^synchronous_commit=' AND setting !~* '=(on|true|yes|1|remote_apply)\$')
      AND (:'awaits' <> '' OR (SELECT count(*) FROM pg_stat_replication WHERE sync_state <> 'async') <= 1 AND '$BATON_PARAM_STANDBYS' = '') THEN 'synchronous'
    ELSE '' END AS commits \\gset
\\endif
SELECT pg_is_in_recovery(), system_identifier,
  CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) ELSE pg_current_wal_flush_lsn() END - '0/0',
  (SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming' AND (NOT $is_named
    OR (sender_host, sender_port::text, slot_name) = ('$BATON_PRIMARY_HOST', '$BATON_PRIMARY_PORT', 'baton_' || translate('$BATON_REGION', '-', '_'))
      AND conninfo ~ ('application_name=''?' || slot_name || '\M'))), :'commits', :'awaits',
  CASE WHEN NOT pg_is_in_recovery() THEN coalesce((SELECT id FROM txid_snapshot_xmax(txid_current_snapshot()) next,
    generate_series(next - 1, greatest(next - 100, 3), -1) id WHERE txid_status(id) = 'committed' LIMIT 1), 0) END,
  EXISTS (SELECT FROM pg_subscription WHERE subenabled)
  FROM pg_control_system()"
ask() { run_sql "$1 connect_timeout=3" "$sql" "$BATON_PARAM_SYNCHRONOUS" "$BATON_PARAM_COMMIT_ALONE" 2>&1; }
# A closed side resets TCP.
if [ -z "$socket" ] || ! row=$(ask "host='$socket' port=$port user='$user'"); then
  row=$(ask "$(conninfo "$host" "$port")") || {
    case $row in *'Connection refused'* | *'Connection reset'* | *'too many clients'*) ;; *) echo "$row" >&2; exit 1 ;; esac
    ! server_processes | grep -q 'walreceiver.*streaming' || output follows=true
    if [ -e "$data/standby.signal" ]; then report_from_files standby; else report_from_files primary; fi
  }
fi
IFS='|' read -r is_standby system position source commits awaits committed subscribes <<END
$row
END
if [ "$is_standby" = f ]; then
  role=primary
elif [ ! -e "$data/standby.signal" ]; then
  # A promotion removes the file before it ends the recovery, and a restore to a point in time has none.
  output role=starting
  exit
else
  role=standby commits='' awaits=''
  # After a start, the server knows only how much it has replayed.
  [ -n "$source" ] || position=$(printf '%s\n' "$position" "$(end_of_log)" | sort -n | tail -n 1)
fi
[ "$role/$BATON_PARAM_SYNCHRONOUS/$commits$BATON_PARAM_STANDBYS" != primary/true/ ] ||
  output "warning=a commit may miss the copy, because a receiver that is no side fits synchronous_standby_names, or because synchronous_commit is not on for all; see pg_stat_replication, and name only the sides in that setting"
[ "$subscribes" = f ] ||
  output "warning=a failover can lose rows of this server's subscriptions, because a closed primary goes on consuming them; disable them, or let another server subscribe"
find_lineage "$system"
output "role=$role" "position=$position" "lineage=$lineage" "follows=$source" "commits=$commits" "awaits=$awaits" "committed=$committed"
