. ./prelude.sh
. ../drivers/postgres.sh
# A server that hangs obeys only this signal. If it continued later, it would commit what its clients had sent before the fence.
socket=$(sed -n 5p "$data/postmaster.pid" 2>/dev/null) pid=$(server_pid) || :
if [ "$BATON_MODE" != graceful ] && [ -n "$socket" ] && as test "/proc/$pid/cwd" -ef "$data"; then
  "$bin/pg_isready" -q -t 3 -h "$socket" -p "$port" -U "$user" || [ $? != 2 ] || {
    as touch "$data/standby.signal"
    for process in $(grep -ls "^PPid:.$pid\$" /proc/[0-9]*/status | cut -d/ -f3) "$pid"; do kill -9 "$process" || :; done
  }
fi
set -- "$data" "$bin" "$owner" "$BATON_MODE"
. ../catalogue/postgres-stop.sh
