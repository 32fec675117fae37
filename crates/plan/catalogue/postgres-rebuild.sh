. ./prelude.sh
require_plain_paths "$1"
data=${1%/} bin=$2 owner=$3 host=$4 port=$5 user=$6 tls=$7 scratch=$8 delete=$9 discard=${10}
cd /
umask 077
export PGCONNECT_TIMEOUT=10
# Without keepalives, a copy would wait forever for a host that has lost power.
primary="$(conninfo "$host" "$port")keepalives_idle=10 keepalives_interval=5 keepalives_count=4 "
beside=$data
[ -w "$(dirname "$data")" ] || beside=$scratch/baton$(printf %s "$data" | tr / -)
# While `kept` exists, the data directory may be incomplete.
kept=$beside.baton-rebuild saved=$beside.baton-log/$BATON_RUN
to_discard='cancel this run, and start the rebuild yourself' to_delete='start a new run with --param delete=first'
own_slot=baton_$(echo "${BATON_REGION-}" | tr - _)

ask() { run_sql "$primary" "$@"; }
fail() { echo "$1" >&2; exit 1; }
own_setting() { as sh -c "\"\$0\" -C \"\$1\" -D \"\$2\" $options" "$bin/postgres" "$1" "$data"; }
require_own() { [ ! -L "$1" ] && as test -O "$1" || fail "$1 is no directory of the user $(as id -un); move it away"; }
make_directory() {
  [ -d "$1" ] || as mkdir -p "$1" 2>/dev/null || { (umask 022; mkdir -p "$(dirname "$1")"); mkdir "$1"; chown -h "$owner:" "$1"; }
}

# Sets `fork` to the byte at which the primary left this server's timeline, and `first` to the first byte that it needs to follow.
compare_histories() {
  state=$(control 'Database cluster state') checkpoint=$(lsn_bytes "$(control 'Latest checkpoint location')")
  # After a crash, the control file of a standby may not know the timeline that it has received last.
  own_timeline=$({ control "Latest checkpoint's TimeLineID"; control "Min recovery ending loc's timeline"
    log_files | while read -r _ name; do echo $((0x${name%????????????????})); done; } | sort -n | tail -n 1)
  history=$(printf 'pg_wal/%08X.history' "$timeline")
  forks=$(ask "SELECT pg_read_file(:'a', 0, 1000000, true)" "$history")
  fork=$(echo "$forks" | awk -v own="$own_timeline" '$1 == own { print $2 }')
  fork=$(lsn_bytes "${fork:-0/0}") first=''
  if [ "$state" = "shut down" ] && [ "$checkpoint" -lt "$fork" ]; then first=$fork; fi
  # Two promotions can choose the same timeline.
  [ ! -f "$data/$history" ] || [ "$(cat "$data/$history")" = "$forks" ] || return 0
  case $state in *recovery) ;; *) return 0 ;; esac
  # A copy of an earlier primary can follow if it has received nothing that this one lacks.
  [ "$own_timeline" = "$timeline" ] || { end=$(end_of_log); [ -n "$end" ] && [ "$end" -le "$fork" ] && shares_history; } || return 0
  first=$(log_files | awk '{ print $1 }' | sort -n | tail -n 1)
}

# Whether the newest timeline of this server is one that the primary has had.
shares_history() {
  own=$(printf 'pg_wal/%08X.history' "$own_timeline")
  [ -z "$(find "$data/pg_wal/" -name '????????.history' | awk -v own="${own##*/}" -F/ '$NF > own')" ] || [ -f "$data/$history" ] || return
  [ "$own_timeline" = 1 ] || [ "$(cat "$data/$own")" = "$(ask "SELECT pg_read_file(:'a', 0, 1000000, true)" "$own")" ]
}

primary_has_log() {
  [ "$(ask "SELECT min(substr(name, 9)) <= :'a' COLLATE \"C\" FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}\$'" \
    "$(printf %08X%08X $(($1 / 4294967296)) $(($1 % 4294967296 / segment)))")" = t ]
}

save_file() {
  make_directory "${saved%/*}"; require_own "${saved%/*}"; as mkdir -p "$saved/$1"
  as cp -p --reflink=auto "$data/pg_wal/$2" "$saved/$1/" && sync "$saved/$1/$2" "$saved/$1" || fail "cannot save the log in $saved; make room there, and retry"
}

# A standby archives nothing, and removes the files that wait for the archiver.
save_log() {
  for file in "$data"/pg_wal/archive_status/*.ready; do
    name=$(basename "$file" .ready)
    [ ! -f "$data/pg_wal/$name" ] || save_file unarchived "$name"
  done
  # A copy that has never started has no writes of its own.
  ! grep -qs '^BACKUP METHOD: streamed' "$data/backup_label" || return 0
  [ -n "$first" ] || log_files | while read -r start name; do [ $((start + segment)) -le "$fork" ] || save_file discarded "$name"; done
}

# The primary and its standbys need their old slots no more, and a logical one would hold log forever. Byte 80 is a slot's database.
drop_slots() {
  unused=$(ask 'SHOW primary_slot_name; SELECT slot_name FROM pg_replication_slots WHERE active')
  for slot in "$data"/pg_replslot/*; do
    [ -f "$slot/state" ] || continue
    ! echo "${slot##*/}" | grep -q ^baton_ && ! echo "$unused" | grep -qxF "${slot##*/}" &&
      [ "$(od -An -tu4 -j80 -N4 "$slot/state")" -eq 0 ] || { as rm -r "$slot"; echo "dropped the slot ${slot##*/}"; }
  done
}

keep_own_files() {
  rm -rf "$kept.new"; make_directory "$kept.new"; require_own "$kept.new"
  for file in "$data"/*.conf "$data"/conf.d "$data"/server.* "$data/postmaster.opts" "$data/pg_replslot" "$data/pg_tblspc"; do
    [ ! -e "$file" ] || as cp -a "$file" "$kept.new"
  done
  # A certificate, a key or a script can have any name.
  for file in "$data"/*; do
    case ${file##*/} in PG_VERSION | backup_* | tablespace_map* | base | global | log | pg_* | postmaster.* | current_logfiles | promote | core | baton.* | *.signal) continue ;; esac
    [ -e "$file" ] && [ ! -e "$kept.new/${file##*/}" ] || continue
    [ ! -f "$file" ] && ! grep -rhsv '^[[:space:]]*#' "$data"/*.conf "$data/conf.d" /etc/postgresql | grep -qF "${file##*/}/" || as cp -a "$file" "$kept.new"
  done
  find "$kept.new" ! -type l -exec sync {} +; mv -T "$kept.new" "$kept"
}

restore_own_files() {
  for file in "$kept"/*; do
    case ${file##*/} in '*' | pg_tblspc | copied) ;; *) as cp -a --remove-destination "$file" "$data/" ;; esac
  done
  as touch "$data/standby.signal"
  find "$data/" "$data/pg_wal/" "$data/pg_tblspc" "$data/pg_replslot" -maxdepth 2 ! -type l ! -type s ! -name lost+found -exec sync {} + 2>/dev/null || :
}

rewind() {
  [ "$own_timeline" != "$timeline" ] && [ "$(control 'wal_log_hints setting')$(control 'Data page checksum version')" != off0 ] || return
  # A crashed server recovers as a standby. pg_rewind would recover it as a primary, and recycle the log that it needs.
  case $state in "shut down"*) ;; *)
    start_directly "-c primary_conninfo= -c restore_command= -c wal_keep_size=1000TB -c recovery_target_timeline=$own_timeline -c hot_standby=on" &&
      as "$bin/pg_ctl" stop -w -t 3000 -m fast -D "$data" || return ;;
  esac
  # Until its next checkpoint, a promoted server names its old timeline, and pg_rewind would find nothing to do.
  [ "$(ask 'SELECT timeline_id FROM pg_control_checkpoint()')" = "$timeline" ] || ask CHECKPOINT || return
  [ "$fork" = 0 ] || primary_has_log "$fork" || return
  # The dry run finds files that cannot be read, while the directory is still whole.
  for flag in --dry-run --write-recovery-conf; do
    as "$bin/pg_rewind" "$flag" --target-pgdata="$data" --source-server="$primary dbname=postgres" 2>&1 || return
  done
  # The recovery begins at the last common checkpoint.
  begin=$(sed -n 's/^START WAL LOCATION: \(.*\) (file \(.*\))/\1 \2/p' "$data/backup_label" 2>/dev/null) ||
    # pg_rewind has found nothing to do. It overlooks log that the server has not replayed yet.
    { end=$(end_of_log); [ "$fork" = 0 ] || [ "${end:-0}" -le "$fork" ]; return; }
  [ -f "$data/pg_wal/${begin#* }" ] || primary_has_log "$(lsn_bytes "${begin% *}")"
}

# Calls $1 for each directory of the server, with its link in the data directory, its path, and the pattern of the server's files in it.
each_place() {
  "$1" . "$data" '*'
  "$1" pg_wal "$(realpath -m "$data/pg_wal")" '*'
  for oid in $tablespaces; do
    place=$(readlink "$kept/pg_tblspc/$oid" || ask "SELECT pg_tablespace_location(:'a')" "$oid")
    "$1" "pg_tblspc/$oid" "$place" "PG_${major}_*"
  done
}

old_content() {
  directory=$1 pattern=$2; shift 2
  as find "$directory/" -mindepth 1 -maxdepth 1 -name "$pattern" ! -name 'baton.*' ! -name lost+found ! -name pg_wal ! -name standby.signal "$@"
}

check_place() {
  make_directory "$2"
  case $1 in pg_tblspc/*)
    case $2 in "$data"/*) fail "the tablespace $2 is inside the data directory; move it out, or copy the server by hand" ;; esac
    [ -L "$kept/$1" ] || [ -z "$(old_content "$2" "$3")" ] || fail "the tablespace $2 has files that may belong to another server; move them away, and retry" ;;
  esac
}

make_room() {
  [ "$delete" != first ] || old_content "$2" "$3" -exec rm -rf {} +
  needed=$(ask "SELECT coalesce(ceil(sum(pg_tablespace_size(oid)) / 1048576), 0) FROM pg_tablespace
    WHERE :'a' = CASE pg_tablespace_location(oid) WHEN '' THEN '.' ELSE 'pg_tblspc/' || oid END" "$1")
  free=$(df -Pm "$2" | awk 'NR == 2 { print $4 }')
  [ "$free" -gt "$needed" ] ||
    fail "the copy needs $needed MiB in $2, and $free are free; make room and retry, or $to_delete"
}

discard_copy() { as rm -rf "$2/baton.new"; }

# Each directory may be a volume of its own, so the copy is made inside it.
copy() {
  each_place check_place; each_place discard_copy; each_place make_room
  set -- --waldir "$(realpath "$data/pg_wal")/baton.new"
  for oid in $tablespaces; do
    set -- "$@" -T "$(ask "SELECT replace(path, '=', '\=') || '=' || replace(coalesce(nullif(:'b', ''), path), '=', '\=') || '/baton.new'
      FROM pg_tablespace_location(:'a') path" "$oid" "$(readlink "$kept/pg_tblspc/$oid")")"
  done
  as "$bin/pg_basebackup" -w -c fast -d "$primary" -D "$data/baton.new" "$@" ||
    { each_place discard_copy; fail "the copy of $host:$port has failed, and has replaced nothing; remove the cause above, and retry"; }
  as find "$data/baton.new" -mindepth 1 -maxdepth 1 '(' -name pg_wal -o -name 'baton.*' -o -name lost+found ')' -exec rm -rf {} +
  as touch "$data/standby.signal" "$kept/copied"; sync "$kept"
}

# A later attempt continues an interrupted swap.
swap() {
  if [ -d "$2/baton.new" ]; then
    # Copies that never start would otherwise fill the disk.
    as rm -rf "$2"/baton.old.*
    old_content "$2" "$3" -exec mv -t "$(as mktemp -d "$2/baton.old.XXXXXX")" {} +
    as mv -T "$2/baton.new" "$2/baton.next"
  fi
  [ ! -d "$2/baton.next" ] || { as find "$2/baton.next" -mindepth 1 -maxdepth 1 -exec mv -t "$2" {} +; as rmdir "$2/baton.next"; }
  case $1 in .) as chmod g-w,o= "$2" ;; pg_tblspc/*) as ln -sfn "$2" "$data/$1" ;; esac
}

# Turns a connection string or a URI into lines of KEY=VALUE.
parse_conninfo() {
  case $1 in
    postgres://* | postgresql://*)
      printf '%s\n' "${1#*://}" | sed -E 's/^(([^:@/]*)(:([^@/]*))?@)?[^?]*\??/user=\2\&password=\4\&/' | tr '&' '\n' | LC_ALL=C awk -F% '
        function digit(at) { return index("123456789abcdef", tolower(substr($i, at, 1))) }
        { text = $1; for (i = 2; i <= NF; i++) text = text sprintf("%c", 16 * digit(1) + digit(2)) substr($i, 3); print text }' ;;
    *) printf '%s\n' "$1" | grep -oE "[a-z_]+ *= *('([^'\\]|\\\\.)*'|([^ '\\]|\\\\.)*)" | sed -E "s/ *= */=/; s/^([a-z_]+=)'(.*)'\$/\1\2/; s/\\\\(.)/\1/g" ;;
  esac | sed '/^[a-z_]*=./!d'
}
conninfo_value() { parse_conninfo "$1" | sed -n "s/^$2=//p" | tail -n 1; }

# Sets `login` to the connection string $1 with the primary's address, and tries it as the server would.
try_login() {
  [ -n "$1" ] || return
  login=$(conninfo_pair host "$host"; conninfo_pair port "$port"
    parse_conninfo "$1" | grep -Ev '^(host|hostaddr|port|password|application_name)=' | while IFS= read -r pair; do conninfo_pair "${pair%%=*}" "${pair#*=}"; done)
  password=$(conninfo_value "$1" password)
  (unset HOME; export PGPASSWORD="$password"; run_sql "$login replication=true" IDENTIFY_SYSTEM >/dev/null) || return
  [ -z "$password" ] || login=$login$(conninfo_pair password "$password")
}

own_name() { conninfo_value "$(own_setting primary_conninfo)" application_name | grep . || own_setting cluster_name | grep . || echo "$1"; }

# The server's own name, unless commits wait for a standby and would not accept it. Then a free one, and the primary's own last.
choose_name() {
  ask "WITH listed AS (SELECT btrim(item, ' \"') AS name
      FROM unnest(string_to_array(regexp_replace($awaited, '^[^\"]*\(|\)\s*\$', '', 'g'), ',')) item),
    connected AS (SELECT lower(application_name) FROM pg_stat_replication)
    SELECT coalesce((SELECT name FROM listed WHERE NOT EXISTS
        (SELECT FROM listed WHERE lower(name) IN ('*', lower(:'a')) OR lower(name) IN (TABLE connected))
      ORDER BY name <> :'b', name = coalesce(substring(current_setting('primary_conninfo') FROM 'application_name *= *''?([^ ''&]+)'),
        current_setting('cluster_name')) LIMIT 1), :'a')" "$(own_name "$BATON_REGION")" "$BATON_REGION"
}

set_own() {
  as sed -i --follow-symlinks -e "/^$1 *=/d" -e '$a\' "$data/postgresql.auto.conf"
  printf "%s = '%s'\n" "$1" "$(printf %s "$2" | sed "s/['\\\\]/&&/g")" | as tee -a "$data/postgresql.auto.conf" >/dev/null
}

configure() {
  as rm -f "$data/baton.stopped-by"
  own_setting port >/dev/null || fail "the settings of $data cannot be read; correct them"
  # These can only have come with the primary's settings, or from this server's time as one.
  ! grep -q '^baton.synchronous_standby_names' "$data/postgresql.auto.conf" ||
    as sed -i --follow-symlinks '/^synchronous_standby_names/d; s/^baton\.\(synchronous_standby_names\)/\1/' "$data/postgresql.auto.conf"
  try_login "$(own_setting primary_conninfo)" || try_login "$(ask 'SHOW primary_conninfo')" || {
    echo "no primary_conninfo of the two servers works here, so this one replicates as $user"
    login=$primary${PGPASSWORD:+$(conninfo_pair password "$PGPASSWORD")}
  }
  name=$(choose_name)
  set_own primary_conninfo "$login$(conninfo_pair application_name "$name")"
  server_limits "$primary" | while read -r limit value; do
    [ "$(own_setting "$limit")" -ge "$value" ] || { set_own "$limit" "$value"; echo "raised $limit to the primary's $value"; }
  done
  slot=$(own_setting primary_slot_name)
  if [ -z "$slot" ] && [ -n "$(ask 'SHOW primary_slot_name')" ]; then slot=$own_slot; set_own primary_slot_name "$slot"; fi
  # The primary sends its subscribers nothing until this slot has the data.
  wanted=$(ask "SELECT name FROM btrim(current_setting('synchronized_standby_slots', true), ' \"') name
    WHERE name ~ '^\w+\$' AND name NOT IN (SELECT slot_name::text FROM pg_replication_slots WHERE active)")
  [ -z "$wanted" ] || { slot=$wanted; set_own primary_slot_name "$slot"; }
  [ -z "$slot" ] || ask "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots slot
      WHERE slot_name = :'a' AND NOT active AND (restart_lsn IS NULL OR to_jsonb(slot) ->> 'invalidation_reason' IS NOT NULL);
    SELECT pg_create_physical_replication_slot(:'a', true) WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = :'a')" "$slot" >/dev/null
}

clear_targets() { as sed -i --follow-symlinks '/^recovery_target[a-z_]* *=/d' "$data/postgresql.auto.conf"; }

follows_already() {
  server_runs && server_processes | grep -q 'walreceiver.*streaming' || return
  name=$(own_name walreceiver) position=$(ask 'SELECT pg_current_wal_flush_lsn()')
  for _ in $(seq 20); do
    [ "$(ask "SELECT bool_and(replay_lsn >= :'b') AND ($awaited = '' OR EXISTS (SELECT FROM pg_stat_replication WHERE sync_state <> 'async'))
      FROM pg_stat_replication WHERE application_name = :'a'" "$name" "$position")" != t ] || return 0
    sleep 0.1
  done
  return 1
}

await_streaming() {
  last='' changed=$(date +%s)
  while :; do
    progress=$(ask "SELECT state, flush_lsn FROM pg_stat_replication WHERE application_name = :'a' AND backend_start > :'b' AND flush_lsn IS NOT NULL" "$name" "$1")
    case $progress in *streaming*) return ;; esac
    progress=$(echo "$progress"; server_processes | grep -o 'recovering [0-9A-F]*' || :)
    case $last in *"|$progress|"*) ;; *) last=$(printf %s "$last|$progress|" | tail -c 1000) changed=$(date +%s) ;; esac
    server_runs && [ "$(date +%s)" -lt $((changed + 90)) ] || { tail -n 5 "$log" >&2 || :; fail "the server does not stream from $host:$port; read its log, or empty $data for a new copy"; }
    sleep 0.1
  done
}

# Ends the effect of `postgres-commit-alone`. A value from a configuration file counts again.
wait_for_standbys_again() {
  names=$(ask "SELECT current_setting('baton.synchronous_standby_names', true) WHERE current_setting('synchronous_standby_names') = ''")
  [ -n "$names" ] || return 0
  [ "$(standbys_needed "$names")" = 1 ] || { echo "warning: commits wait for no standby; once enough follow, set synchronous_standby_names to $names" >&2; return; }
  ask "ALTER SYSTEM RESET synchronous_standby_names;
    SELECT format('ALTER SYSTEM SET synchronous_standby_names = %L', :'a')
      WHERE NOT EXISTS (SELECT FROM pg_file_settings WHERE name = 'synchronous_standby_names' AND applied AND setting = :'a') \gexec
    ALTER SYSTEM RESET baton.synchronous_standby_names; SELECT pg_reload_conf()" "$names" >/dev/null
  echo "commits wait for $names again"
}

# The commits from the file with the fork on. pg_waldump fails at the end of each log, so only a record shows that it works.
discarded_commits() {
  log_files | while read -r start name; do
    [ $((start + segment)) -le "$fork" ] || as env TZ=UTC "$bin/pg_waldump" -r Transaction "$data/pg_wal/$name" 2>/dev/null || :
  done | sed -En '/inval msgs/d; s/.*desc: COMMIT(_PREPARED [0-9]+:)? ([0-9: -]{19}).*/\2/p; t; s/.*COMMIT.*/unknown/p'
}

can_read_log() { log_files | while read -r _ name; do as "$bin/pg_waldump" -n 1 "$data/pg_wal/$name" 2>/dev/null || :; done | grep -q '^rmgr'; }

# The failover has announced the loss of earlier commits. Later ones came past the fence, as through the Unix socket.
require_no_late_commits() {
  age=$(ask "SELECT extract(epoch FROM now() - modification)::int FROM pg_stat_file(:'a')" "$(printf 'pg_wal/%08X.history' "$timeline")") ||
    fail "$host:$port does not tell when it was promoted; remove the cause above, or $to_discard"
  can_read_log || fail "cannot tell which writes a rebuild would discard; $to_discard"
  # Both times are whole seconds. A commit that changes the catalogue is usually that of an automatic ANALYZE.
  late=$(discarded_commits | awk -F, -v promoted="$(date -u -d "@$(($(date +%s) - age + 2))" '+%F %T')" '$1 > promoted')
  [ -z "$late" ] || fail "$data has $(echo "$late" | wc -l) commits from after the promotion; to discard them, $to_discard"
}

stop_and_save() {
  as touch "$data/standby.signal"
  hold_log; shut_down 3000; release_log
  # The archiver gets a moment, unless commits wait for this server.
  for _ in $(seq "$(ask "SELECT CASE current_setting('synchronous_standby_names') WHEN '' THEN 80 ELSE 5 END" || echo 5)"); do server_runs || break; sleep 0.1; done
  abort_server
  compare_histories
  if [ -n "$first" ] && primary_has_log "$first"; then how=follow; else how=rewind; fi
  [ "$how" = follow ] || [ "$delete" != never ] || fail "$data cannot follow $host:$port as it is; rebuild it"
  [ -n "$first" ] || [ "$discard" = all ] || [ "$own_timeline" = "$timeline" ] || require_no_late_commits
  save_log; drop_slots; clear_targets
}

replace_content() {
  [ "$delete" != never ] || refuse "$data has no complete database; rebuild it"
  [ -d "$kept" ] || keep_own_files
  [ ! -f "$kept/postmaster.opts" ] || options=$(sed 's/^[^"]*//; s/"-D" "[^"]*"//g' "$kept/postmaster.opts")
  if [ "$how" != rewind ] || ! rewind; then
    how=copy
    shut_down 0
    tablespaces=$(ask "SELECT oid FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%'")
    [ -e "$kept/copied" ] || copy
    each_place swap
    # On a new disk, the settings are the primary's, but its name is not this server's.
    as sed -i "/^primary_conninfo/d" "$data/postgresql.auto.conf"
  fi
  restore_own_files; clear_targets
}

facts=$(ask "SELECT setting, current_setting('server_version_num')::int / 10000 FROM pg_settings WHERE name = 'wal_segment_size' AND NOT pg_is_in_recovery()") &&
  [ -n "$facts" ] || refuse "$host:$port is not a primary that answers"
system=$(run_sql "$primary replication=true" IDENTIFY_SYSTEM) || refuse "$host:$port refuses replication; check its pg_hba.conf"
[ "$(ask "SELECT pg_read_file('postmaster.pid')")" != "$(cat "$data/postmaster.pid" 2>/dev/null)" ] || refuse "$data is the primary itself"
segment=${facts%|*} major=${facts#*|} timeline=$(echo "$system" | cut -d'|' -f2) how=copy
awaited="coalesce(nullif(current_setting('synchronous_standby_names'), ''), current_setting('baton.synchronous_standby_names', true), '')"
require_visible_server
find_server
if [ -d "$kept" ]; then require_own "$kept"
elif ! is_empty "$data"; then
  [ "$(control 'Database system identifier')" = "${system%%|*}" ] || refuse "$data is no copy of the database at $host:$port; correct the path, or empty the directory"
  if follows_already; then how=''; else stop_and_save; fi
fi
if [ -n "$how" ]; then
  [ "$how" = follow ] || replace_content
  configure
  # New content becomes consistent only with its source, so it counts only once it names that.
  [ ! -d "$kept" ] || { sync "$data/postgresql.auto.conf"; mv -T "$kept" "$kept.new"; rm -rf "$kept.new"; }
  since=$(ask 'SELECT now()')
  start_server
  await_streaming "$since"
fi
as rm -rf "$data"/baton.old.* "$data"/pg_wal/baton.old.* "$data"/pg_tblspc/*/baton.old.*
wait_for_standbys_again
[ ! -d "$saved/discarded" ] || echo "the log of the discarded writes is in $saved/discarded; pg_waldump reads it"
[ ! -d "$saved/unarchived" ] || echo "warning: the archive lacks the log in $saved/unarchived; archive it" >&2
output "how=${how:-follow}" "saved=$([ ! -d "$saved" ] || echo "$saved")" "unarchived=$(find "$saved/unarchived" -type f 2>/dev/null | wc -l)"
