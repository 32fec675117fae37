. ./prelude.sh
. ../drivers/postgres.sh
[ -f "$data/PG_VERSION" ] || refuse "$data is no data directory, or the user $(id -un) cannot read it"
! is_incomplete || refuse "$data is incomplete, because a copy into it was interrupted"
require_visible_server
find_server
# The archiver of a server that has stopped may live on.
! grep -qs '^stopping' "$data/postmaster.pid" || { shut_down 60; abort_server; }
release_log
server_runs || start_server || server_runs
until server_has_started; do
  server_runs || { tail -n 5 "$log" >&2; exit 1; }
  sleep 0.1
done
