case $1 in *[\"\'\`\$[:cntrl:]]*) echo "$1 has a character that is special to pg_ctl" >&2; exit 75 ;; esac
. ./prelude.sh
data=${1%/} bin=$2 owner=$3 tls=$7 kept=${1%/}.baton-rebuild name=$BATON_REGION
pair() { printf "%s='%s' " "$1" "$(printf %s "$2" | sed "s/['\\\\]/\\\\&/g")"; }
ask() { as "$bin/psql" -XAtqw -d "$source dbname=postgres ${2:-}" -c "$1"; }
runs() { as "$bin/pg_ctl" status -D "$data" >/dev/null 2>&1; }
stop() { ! runs || as "$bin/pg_ctl" stop -w -t 3000 -m fast -D "$data"; }
# Starts a standby with the server's own files, and the settings on standard input.
start() {
  as cp -pR "$kept/." "$data" && as touch "$data/standby.signal" || return
  { grep -Ev '^(primary_conninfo|recovery_target[a-z_]*) *=' "$kept/postgresql.auto.conf"; cat; } |
    as tee "$data/postgresql.auto.conf" >/dev/null
  as env -u PGPASSWORD "$bin/pg_ctl" start -w -t 86400 -D "$data" -l "$data/startup.log" -o "$options" </dev/null ||
    { tail -n 5 "$data/startup.log" >&2; return 1; }
}
rewind() {
  # A crashed server recovers as a standby. pg_rewind would recover it as a primary, and recycle the log that it needs.
  control 'Database cluster state' | grep -q '^shut down' || {
    printf '%s\n' "primary_conninfo = ''" "restore_command = ''" "wal_keep_size = '1000TB'" \
      "recovery_target_timeline = current" | start && stop; } || return
  said=$(as env LC_ALL=C "$bin/pg_rewind" -R --target-pgdata="$data" --source-server="$source dbname=postgres" 2>&1) ||
    { echo "$said"; return 1; }
  echo "$said"
  # The primary must still have the log from where the recovery begins or, if this server has that part, from where they parted.
  first=$(sed -n 's/^START WAL.*(file \(.*\))/\1/p' "$data/backup_label" 2>/dev/null || control "Latest checkpoint's REDO WAL file")
  fork=$(echo "$said" | sed -n 's/.*diverged at WAL location \([^ ]*\).*/\1/p')
  [ -z "$fork" ] || [ ! -f "$data/pg_wal/$first" ] || first=$(ask "SELECT pg_walfile_name('$fork')")
  [ "$(ask "SELECT min(substr(name, 9)) <= substr('$first', 9) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'")" = t ]
}
cd /
[ "$tls" != host ] || tls=/etc/ssl/certs/ca-certificates.crt
source=$(pair host "$4"; pair port "$5"; pair user "$6"; [ -z "$tls" ] || { pair sslmode verify-full; pair sslrootcert "$tls"; })
export PGCONNECT_TIMEOUT=10

[ "$(ask 'SELECT pg_is_in_recovery()')" = f ] || refuse "$4:$5 is not a primary that answers"
system=$(ask IDENTIFY_SYSTEM replication=true) || refuse "$4:$5 refuses replication; check its pg_hba.conf"
[ "$(ask "SELECT pg_read_file('postmaster.pid')")" != "$(cat "$data/postmaster.pid" 2>/dev/null)" ] || refuse "$data is the primary itself"
how=copy
if [ ! -d "$kept" ]; then
  [ "$(control 'Database system identifier')" = "${system%%|*}" ] || refuse "$data is no copy of the database at $4:$5"
  how=rewind
  rm -rf "$kept.new"; mkdir -m 700 "$kept.new"; chown --reference="$data" "$kept.new"
  for file in "$data"/*.conf "$data"/server.* "$data/postmaster.opts"; do [ ! -e "$file" ] || as cp -pP "$file" "$kept.new"; done
  as touch "$kept.new/postmaster.opts" "$data/standby.signal"
  mv "$kept.new" "$kept"
fi
options=$(sed 's/^[^"]*//; s/"-D" "[^"]*"//g' "$kept/postmaster.opts")
stop
# Until its next checkpoint, a promoted server names its old timeline, and pg_rewind would find nothing to do.
ask CHECKPOINT
[ $how = rewind ] && rewind || {
  how=copy
  stop
  as find "$data/" -mindepth 1 -maxdepth 1 -exec rm -rf {} +
  as "$bin/pg_basebackup" -w -R -c fast -d "$source" -D "$data"
}
as rm -rf "$data"/pg_replslot/* "$data/baton.stopped-by"
follow=$source$(pair application_name "$name"; [ -z "${PGPASSWORD:-}" ] || pair password "$PGPASSWORD")
printf "primary_conninfo = '%s'\n" "$(printf %s "$follow" | sed "s/['\\\\]/&&/g")" | start
rm -rf "$kept"
slot=$(as sh -c "\"\$0\" -C primary_slot_name -D \"\$1\" $options" "$bin/postgres" "$data")
[ -z "$slot" ] || ask "SELECT pg_create_physical_replication_slot('$slot', true)
  WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '$slot')"
until [ "$(ask "SELECT count(*) > 0 FROM pg_stat_replication WHERE application_name = '$name' AND state = 'streaming'")" = t ]; do
  runs || { tail -n 5 "$data/startup.log" >&2; exit 1; }
  sleep 0.2
done
echo "how=$how" >> "$BATON_OUTPUT"
