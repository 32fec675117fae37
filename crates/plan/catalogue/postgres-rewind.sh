for value in "$1" "$3" "$7"; do case $value in *[\"\'\`\$[:cntrl:]]*) echo "$value has a character that is special to pg_ctl" >&2; exit 75 ;; esac; done
. ./prelude.sh
data=$1 source=$2 slot=$3 bin=$4 owner=$5 restore=$6 settings=$7 kept=$1.baton-settings
quoted() { printf %s "$1" | sed "s/'/''/g"; }
require_visible_server
[ ! -f "$data/postmaster.pid" ] || ! as "$bin/pg_ctl" status -D "$data" >/dev/null || {
  echo "a server runs on $data" >&2; exit 75; }
[ ! -f "$data/backup_label" ] || {
  echo "$data was rewound or restored, and no server has started from it since: start one" >&2; exit 75; }
# Debian keeps the settings of its clusters elsewhere.
[ -n "$settings" ] || [ -f "$data/postgresql.conf" ] || settings=$(
  grep -lsF "data_directory = '${data%/}'" "${PG_CLUSTER_CONF_ROOT:-/etc/postgresql}"/*/*/postgresql.conf | head -n 1)
# Whole or not at all: an attempt after this one may find the settings of the other server.
[ -d "$kept" ] || {
  as mkdir -p "$kept.new"
  for file in postgresql.conf pg_hba.conf pg_ident.conf; do
    [ ! -f "$data/$file" ] || as cp -p "$data/$file" "$kept.new/$file"
  done
  as mv "$kept.new" "$kept"
}
# Whatever happens, nobody gets a second primary by starting this server.
as touch "$data/standby.signal"
trap 'as touch "$data/standby.signal"' EXIT
trap 'exit 1' HUP INT TERM
# A target of an earlier restore would end the recovery there, and could promote the server.
aimless=$(for kind in '' _lsn _name _time _xid; do echo "recovery_target$kind = ''"; done)
as env LC_ALL=C "$bin/pg_controldata" "$data" | grep -q ': *shut down' || {
  printf '\n%s\n' "$aimless" | as tee -a "$data/postgresql.auto.conf" >/dev/null
  as "$bin/pg_ctl" start -w -t 3000 -D "$data" -l "$kept.log" -o "${settings:+-c config_file='$settings'} -c hot_standby=on \
    -c recovery_target_timeline=current -c listen_addresses= -c primary_conninfo= -c restore_command=" || {
    tail -n 5 "$kept.log" >&2; exit 1; }
  as "$bin/pg_ctl" stop -w -t 3000 -m fast -D "$data"
}
set --
[ -z "$restore" ] || {
  printf "restore_command = '%s'\n" "$(quoted "$restore")" | as tee -a "$data/postgresql.auto.conf" >/dev/null
  set -- --restore-target-wal ${settings:+"--config-file=$settings"}
}
as "$bin/pg_rewind" --target-pgdata="$data" --source-server="$source" --no-sync "$@"
as touch "$data/standby.signal"
for file in postgresql.conf pg_hba.conf pg_ident.conf; do
  if [ -f "$kept/$file" ]; then as cp -p "$kept/$file" "$data/"; else rm -f "$data/$file"; fi
done
# Of several lines the last one counts: there is exactly one of each.
{ printf "primary_conninfo = '%s'\n" "$(quoted "$source")"
  [ -z "$restore" ] || printf "restore_command = '%s'\n" "$(quoted "$restore")"
  [ -z "$slot" ] || printf "primary_slot_name = '%s'\n" "$slot"
  echo "$aimless"
} | as tee "$data/postgresql.auto.conf" >/dev/null
as "$bin/initdb" --sync-only -D "$data"
rm -rf "$kept" "$kept.log"
