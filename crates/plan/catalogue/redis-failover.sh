sentinels=$(printf %s "$1" | tr , ' ') name=$2 to=$3
. ./prelude.sh
server() { redis_at "$@" | tr -d '\r'; }
# The password is that of the servers.
sentinel() (unset REDISCLI_AUTH; redis_at "$chosen" sentinel "$@")
# Only one Sentinel is used. If an answer is lost, another one would start a second failover.
for chosen in $sentinels ''; do
  [ -n "$chosen" ] || { echo "no Sentinel answers" >&2; exit 75; }
  ! sentinel master "$name" >/dev/null || break
done
master() { (chosen=$1; sentinel get-master-addr-by-name "$name") | paste -sd:; }
offset() { server "$1" info replication | sed -n 's/^master_repl_offset://p'; }
old=$(master "$chosen") || exit 75
[ "$old" != "$to" ] || { echo held=0 >>"$BATON_OUTPUT"; exit; }
server "$to" info replication | grep -qx master_link_status:up || { echo "$to does not follow $old" >&2; exit 75; }
best=$(sentinel replicas "$name" | paste - - | awk '$1 == "name" { name = $2 } $1 == "flags" { is_up = $2 == "slave" }
  $1 == "slave-priority" && is_up && $2 > 0 { if (!names || $2 < best) { best = $2; names = name } else if ($2 == best) names = names " or " name }
  END { print names }')
[ "$best" = "$to" ] || { echo "Sentinel would choose ${best:-no replica}: give $to the best replica-priority" >&2; exit 75; }
begun=$(date +%s%3N)
[ "$(server "$old" client pause 60000 write)" = OK ] || { echo "$old did not pause its writes" >&2; exit 75; }
release() { server "$old" client unpause >&2; }
for _ in $(seq 50); do [ "$(offset "$old")" != "$(offset "$to")" ] || break; sleep 0.1; done
[ "$(offset "$old")" = "$(offset "$to")" ] || { release; echo "$to is behind $old" >&2; exit 75; }
said=$(sentinel failover "$name") || said="no answer"
case $said in
  OK | "no answer") ;;
  *) release; echo "Sentinel refuses: $said" >&2; exit 75 ;;
esac
while :; do
  flags=$(sentinel master "$name" | paste - - | grep '^flags') || flags=''
  for one in $chosen $sentinels; do new=$(master "$one"); [ -z "$new" ] || break; done
  if [ -n "$new" ] && [ "$new" != "$old" ]; then
    [ "$(server "$new" role | head -n1)" != master ] || break
  elif [ "$one$new" = "$chosen$old" ]; then
    case $said/$flags in
      */ | *failover_in_progress*) ;;
      OK/*) release; end_in failure "Sentinel $chosen has aborted the failover, and $old is still the master: read its log" ;;
      *) end_in doubt "Sentinel $chosen did not answer the request, and shows no failover" ;;
    esac
  fi
  sleep 0.05
done
server "$old" replicaof "${new%:*}" "${new##*:}" >&2
release
server "$old" client kill type normal >&2
[ "$new" = "$to" ] || end_in failure "Sentinel has made $new the master, and not $to"
echo "held=$(($(date +%s%3N) - begun))" >>"$BATON_OUTPUT"
