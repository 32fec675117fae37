. ./prelude.sh
data=$1 mode=$2 bin=$3 owner=$4 may_be_empty=$5
cd /
if [ "$may_be_empty" = true ] && [ -x "$(dirname "$data")" ] && is_empty "$data"; then output final_lineage= final_position=; exit; fi
[ -f "$data/PG_VERSION" ] || { echo "$data is no data directory" >&2; exit 1; }
require_visible_server
# The last line of several counts.
aimless=$(for kind in '' _lsn _name _time _xid; do echo "recovery_target$kind = ''"; done)
[ "$(tail -n 5 "$data/postgresql.auto.conf")" = "$aimless" ] || printf '\n%s\n' "$aimless" | as tee -a "$data/postgresql.auto.conf" >/dev/null
[ -f "$data/standby.signal" ] || as touch "$data/standby.signal"
find_server
if [ "$mode" = fast ]; then hold_log; shut_down 45; release_log; else shut_down 0; fi
for _ in $(seq 50); do server_runs || break; sleep 0.1; done
abort_server
report_final_position
