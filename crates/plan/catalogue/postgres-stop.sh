for value; do case $value in *[\"\'\`\$[:cntrl:]]*) echo "$value has a character that is special to pg_ctl" >&2; exit 75 ;; esac; done
. ./prelude.sh
data=$1 bin=$2 owner=$3 mode=$4
runs() { status=0; as "$bin/pg_ctl" status -D "$data" >/dev/null || status=$?; [ "$status" != 3 ]; }
[ -f "$data/PG_VERSION" ] || { echo "$data is no data directory" >&2; exit 75; }
# What the undo has to restore.
[ -f "$data/standby.signal" ] || {
  if runs; then was=running; else was=down; fi
  echo "$BATON_RUN $was" | as tee "$data/baton.stopped-by" >/dev/null
}
# A target of an earlier restore would promote the server at its next start. The last line of several counts.
! grep -Eq "^recovery_target(_lsn|_name|_time|_xid)? *= *'[^']" "$data/postgresql.auto.conf" ||
  printf "\nrecovery_target%s = ''" '' _lsn _name _time _xid | as tee -a "$data/postgresql.auto.conf" >/dev/null
as touch "$data/standby.signal"
if [ "$mode" = graceful ]; then patience=86400; else patience=10; fi
! runs || as "$bin/pg_ctl" stop -m fast -w -t "$patience" -D "$data" || ! runs || as "$bin/pg_ctl" stop -m immediate -w -D "$data"
state=$(control 'Database cluster state') final='' position='' lineage=''
case $state in "shut down" | "shutting down" | "in production") lineage=$(control 'Database system identifier')/$(control "Latest checkpoint's TimeLineID") ;; esac
if [ "$state" = "shut down" ]; then
  final=$(control 'Latest checkpoint location')
  position=$((0x${final%/*} * 4294967296 + 0x${final#*/}))
fi
printf '%s\n' "final=$final" "final_lineage=$lineage" "final_position=$position" >> "$BATON_OUTPUT"
