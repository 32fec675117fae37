. ./prelude.sh
require_plain_paths "$@"
data=$1 bin=$2 owner=$3 mode=$4
cd /
[ -f "$data/PG_VERSION" ] || refuse "$data is no data directory, or the user $(id -un) cannot read it"
require_visible_server
find_server
# What the undo has to restore.
[ -f "$data/standby.signal" ] || {
  if server_runs; then was=running; else was=down; fi
  echo "$BATON_RUN $was" | as tee "$data/baton.stopped-by" >/dev/null
}
# A target of an earlier restore would promote the server at its next start. The last line of several counts.
! grep -Eq "^recovery_target(_lsn|_name|_time|_xid)? *= *'[^']" "$data/postgresql.auto.conf" ||
  printf "\nrecovery_target%s = ''" '' _lsn _name _time _xid | as tee -a "$data/postgresql.auto.conf" >/dev/null
[ -f "$data/standby.signal" ] || as touch "$data/standby.signal"
if [ "$mode" = graceful ]; then patience=86400; else patience=10; fi
hold_log
shut_down "$patience"
release_log
# A sender ends when its standby has the last record.
for _ in $(seq 50); do
  server_runs && server_processes | grep -q walsender || break
  sleep 0.05
done
report_final_position
if grep -qsxF "$BATON_RUN down" "$data/baton.stopped-by"; then was_down=true; else was_down=false; fi
output "final=$final" "was_down=$was_down"
