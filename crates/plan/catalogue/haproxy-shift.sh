for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
server=$2 percent=$3 before=$4 all=$5 direction=$6
ask() {
  case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1,connect-timeout=3 ;; esac
  printf '%s\n' "$2" | socat -t3 -T3 - "$at"
}
# Prints the commands that take the balancer $1 from the share $2 to the share $3. Exit 2: it does not answer.
orders() {
  said=$(ask "$1" "show servers state ${server%/*}") && [ -n "$said" ] || { echo "$1 does not answer" >&2; return 2; }
  printf '%s\n' "$said" | awk -v at="$1" -v server="$server" -v from="$2" -v to="$3" -v direction="$4" '
    function refuse(why) { print at ": " why >"/dev/stderr"; exit 1 }
    # Columns 6 to 9: operational state, administrative state, weight, configured weight.
    $1 ~ /^[0-9]+$/ && NF > 9 {
      name = $2 "/" $4; weight[name] = $8; full[name] = $9; out[name] = $7 % 4 || $7 >= 8
      serves[name] = ($6 == 1 || $6 == 2) && !out[name] && $8 > 0; serving += serves[name]
      if ($9 > most) most = $9
    }
    END {
      if (!(server in full)) refuse("there is no server " server)
      if (!full[server]) refuse(server " is configured with the weight 0")
      if (to == 0 && serves[server] && serving == 1) refuse(server " is the last server that takes traffic")
      if (to > 0 && to < from && out[server]) { if (direction == "undo") exit; refuse(server " is drained already") }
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
  said=$(ask "$1" "$commands") && [ -z "$said" ] || { echo "$1 did not accept it:" $said >&2; return 1; }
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
