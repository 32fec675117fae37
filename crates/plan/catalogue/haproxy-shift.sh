. ./prelude.sh
# The `ready` of this version also checks plans that were registered without these two parameters.
regions=${BATON_PARAM_REGIONS-} grace=${BATON_PARAM_GRACE-30}
require_plain_words "$@" "$regions"
if [ "${BATON_PARAM_SKIP_SILENT-}/$6" = true/do ]; then
  answering=$(answering_balancers "$1") || exit 75
  shift
  set -- "$answering" "$@"
fi
[ -z "${BATON_PROGRAM-}" ] || exec "$BATON_PROGRAM" haproxy-shift "$@" "$regions" "$grace"

# The rest is for agents before 0.5, and moves a single server.
[ -z "$regions" ] || refuse "only Baton 0.5 or later moves a region; upgrade this agent, or in a shell, export BATON_PROGRAM=baton"
server=$2 percent=$3 before=$4 all=$5 direction=$6
if [ "$direction" = ready ]; then
  for one in $(printf %s "$1" | tr , ' '); do
    level=$(tell_balancer "$one" 'show cli level') || { echo "HAProxy at $one does not answer"; exit 1; }
    case $level in user | operator) echo "the socket $one has the level $level, and needs the level admin"; exit 1 ;; esac
  done
  exit 0
fi
# Prints the commands that take the balancer $1 from the share $2 to the share $3. Exit 2: it does not answer.
orders() {
  said=$(tell_balancer "$1" "show servers state ${server%/*}") && [ -n "$said" ] || { echo "$1 does not answer" >&2; return 2; }
  printf '%s\n' "$said" | awk -v at="$1" -v server="$server" -v from="$2" -v to="$3" -v direction="$4" '
    function stop(why) { print at ": " why >"/dev/stderr"; exit 1 }
    # Columns 6 to 9: operational state, administrative state, weight, configured weight.
    $1 ~ /^[0-9]+$/ && NF > 9 {
      name = $2 "/" $4; weight[name] = $8; full[name] = $9; out[name] = $7 % 4 || $7 >= 8
      serves[name] = ($6 == 1 || $6 == 2) && !out[name] && $8 > 0; serving += serves[name]
      if ($9 > most) most = $9
    }
    END {
      if (!(server in full)) stop("there is no server " server)
      if (!full[server]) stop(server " is configured with the weight 0")
      if (to == 0 && serves[server] && serving == 1) stop(server " is the last server that takes traffic")
      if (to > 0 && to < from && out[server]) { if (direction == "undo") exit; stop(server " is drained already") }
      factor = full[server] < 10 ? int(100 / full[server]) : 1
      if (factor * most > 256) factor = int(256 / most)
      times = to > 0 && to < 100 ? factor : 1
      if (to == 0 && !out[server]) printf "set server %s state drain;", server
      for (name in full) if (factor > 1 && name != server && weight[name] > 0) printf "set weight %s %d;", name, full[name] * times
      own = to == 0 ? full[server] : int(full[server] * times * to / 100)
      printf "set weight %s %d", server, (own ? own : 1)
      if (to > 0 && out[server]) printf ";set server %s state ready", server
    }'
}
# HAProxy says something only if it refuses.
move() {
  commands=$(orders "$@") || return 1
  [ -n "$commands" ] || return 0
  said=$(tell_balancer "$1" "$commands") && [ -z "$said" ] || { echo "$1 did not accept it:" $said >&2; return 1; }
}
answering='' moved='' failed=0
for one in $(printf %s "$1" | tr , ' '); do
  orders "$one" "$before" "$percent" "$direction" >/dev/null
  case $?$all in 0*) answering="$answering $one" ;; 2false) ;; *) exit 75 ;; esac
done
[ -n "$answering" ] || exit 75
for one in $answering; do
  moved="$moved $one"
  move "$one" "$before" "$percent" "$direction" && echo "$one: $server has $percent %" && continue
  failed=1
  [ "$all$direction" = truedo ] || continue
  failed=75
  for other in $moved; do move "$other" "$percent" "$before" undo || failed=1; done
  break
done
exit "$failed"
