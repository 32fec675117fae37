. ./prelude.sh
. ../drivers/server.sh
. ../drivers/redis.sh
. ../drivers/redis-mark.sh
# Baton changes nothing in a server that it cannot manage.
[ -e "$data/baton.lineage" ] || ! ask DBSIZE || require_setup
if read_mark; then
  guard_restarts || :
  output "role=$role" "lineage=$lineage" "position=$position" "follows=$follows" "committed=$committed"
elif is_absent; then
  # With a wrong `socket`, a server that runs would count as stopped.
  ! send 1 -h "$host" -p "$port" PING && [ "${said#*NOAUTH}" = "$said" ] || ask PING || ! is_absent ||
    refuse "a server answers at $host:$port, but none at $socket; correct the value socket or config"
  if [ -n "$(find_pids)" ]; then output role=starting; else output role=stopped; fi
else
  case $said in *LOADING*) output role=starting ;; *) echo "$said" >&2; exit 1 ;; esac
fi
