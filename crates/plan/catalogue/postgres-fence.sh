. ./prelude.sh
data=$1 mode=$2 bin=$3 owner=$4
[ -f "$data/PG_VERSION" ] || { echo "$data is no data directory" >&2; exit 1; }
# The last line of several counts.
aimless=$(for kind in '' _lsn _name _time _xid; do echo "recovery_target$kind = ''"; done)
[ "$(tail -n 5 "$data/postgresql.auto.conf")" = "$aimless" ] || printf '\n%s\n' "$aimless" | as tee -a "$data/postgresql.auto.conf" >/dev/null
as touch "$data/standby.signal"
# 3: no server is running; 0: one is.
status=0; as "$bin/pg_ctl" status -D "$data" >/dev/null || status=$?
[ "$status" = 3 ] || as "$bin/pg_ctl" stop -m "$mode" -w -D "$data"
state=$(control 'Database cluster state') final='' position='' lineage=''
case $state in "shut down" | "shutting down" | "in production") lineage=$(control 'Database system identifier')/$(control "Latest checkpoint's TimeLineID") ;; esac
if [ "$state" = "shut down" ]; then
  final=$(control 'Latest checkpoint location')
  position=$((0x${final%/*} * 4294967296 + 0x${final#*/}))
fi
printf '%s\n' "final_lineage=$lineage" "final_position=$position" >> "$BATON_OUTPUT"
