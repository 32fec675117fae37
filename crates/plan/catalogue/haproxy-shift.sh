. ./prelude.sh
# The `ready` of this version also checks plans that were registered without these two parameters.
regions=${BATON_PARAM_REGIONS-} grace=${BATON_PARAM_GRACE-30}
require_plain_words "$@" "$regions"
backend=${2%/*} target=${2#*/} percent=$3 before=$4 all=$5 direction=$6
command -v socat >/dev/null || refuse "socat is not installed"

# Prints the commands that take the balancer $1 from the share $2 to the share $3.
orders() {
  each_server "$1" "$backend" '
    function stop(why) { print at ": " why >"/dev/stderr"; exit 1 }
    function order(verb, name, rest) { print verb " " backend "/" name " " rest }
    { fulls[name] = full; if (full > most) most = full }
    region != target { others += serves; if (weight > 0 && !backup) other[name]; if (serves && region == "") stray = name; next }
    { own[name]; outs[name] = out; held[name] = out && !weight; checks[name] = checked; count++; inside += !out; serving += serves; unheld += !held[name] }
    full > 0 && (!least || full < least) { least = full }
    END {
      if (!count) stop("there is no server " backend "/" target (regions == "" ? "" : ", and none with " target " in its name that is not a backup"))
      if (!least) stop(backend "/" target " is configured with the weight 0")
      if (stray != "" && from == 100 && direction != "undo") {
        print at ": the server " stray " belongs to no region; put one of " regions " into its name" >"/dev/stderr"
        if (all == "true" || direction == "ready") exit 1
      }
      if (to == 0 && serving && !others) stop(backend "/" target " is the last server that takes traffic")
      if (to > 0 && to < from && !inside) { if (direction != "do") exit; stop(backend "/" target " is drained already") }
      factor = least < 10 ? int(100 / least) : 1
      if (factor * most > 256) factor = int(256 / most)
      times = to > 0 && to < 100 ? factor : 1
      if (to == 0) for (name in own) {
        if (regions != "") order("set server", name, "state maint")
        else if (!outs[name]) order("set server", name, "state drain")
      }
      if (factor > 1) for (name in other) order("set weight", name, fulls[name] * times)
      for (name in own) if (fulls[name]) {
        # While a region is out, the weight 0 marks the servers that a person had taken out. They stay out.
        stays = inside ? outs[name] : held[name] && unheld
        share = int(fulls[name] * times * to / 100)
        order("set weight", name, to == 0 ? (stays ? 0 : fulls[name]) : share ? share : 1)
        if (to == 0 || stays || !outs[name]) continue
        # After maintenance, HAProxy would take a server for healthy until its next check.
        set = "set server " backend "/" name
        print (regions != "" && checks[name] && direction == "do" ? set " state drain;" set " health down;" : "") set " state ready"
      }
    }' -v backend="$backend" -v target="$target" -v from="$2" -v to="$3" -v direction="$4" -v all="$all"
}

# HAProxy says something only if it refuses. A line must fit into its buffer.
send_orders() {
  said=$(printf '%s\n' "$2" | awk '{ printf "%s%s", NR == 1 ? "" : NR % 20 ? ";" : "\n", $0 } END { print "" }' |
    while read -r line; do [ -z "$line" ] || tell_balancer "$1" "$line" || echo "it does not answer"; done)
  [ -z "$regions" ] || case $said in *"static LB"*) echo "$1 has a static algorithm, so every share above 0 is 100 %"; said=$(echo "$said" | grep -v 'static LB') ;; esac
  [ -z "$said" ] || { echo "$1 did not accept it:" $said >&2; return 1; }
}

move() { commands=$(orders "$@") && send_orders "$1" "$commands"; }

total() { each_server "$1" "$backend" "region == target { sum += $2 } END { printf \"%.0f\", sum }" -v target="$target"; }

# Waits until the clients of the balancer $1 see the change.
settle() {
  if [ "$percent" = 0 ]; then
    while [ "$(total "$1" sessions)" != 0 ] && [ $(($(date +%s) - changed)) -lt "$grace" ]; do sleep 0.2; done
    commands=$(each_server "$1" "$backend" 'region == target && sessions { print "shutdown sessions server " $2 "/" name }' -v target="$target") &&
      send_orders "$1" "$commands" && earlier=$(total "$1" requests) && sleep 0.3 && later=$(total "$1" requests) || return
    [ "$later" -le "$earlier" ] || { echo "$1 still sends requests to $target; remove \`option persist\` and \`force-persist\`" >&2; return 1; }
  elif [ "$before/$direction" = 0/do ]; then
    until total "$1" serves | grep -q '^[1-9]'; do
      [ $(($(date +%s) - changed)) -lt "$grace" ] || { echo "$1: no server of $target has passed its health checks within $grace s" >&2; return 1; }
      sleep 0.2
    done
  fi
}

give_up() {
  failed=1
  [ "$all$direction" = truedo ] || return 0
  failed=75
  for other in $moved; do move "$other" "$percent" "$before" undo || failed=1; done
  exit "$failed"
}

answering='' moved='' failed=0
for one in $(printf %s "$1" | tr , ' '); do
  orders "$one" "$before" "$percent" "$direction" >/dev/null
  case $?$all$direction in 0*) answering="$answering $one" ;; *ready) exit 1 ;; 2false*) ;; *) exit 75 ;; esac
  [ "$direction" = ready ] || continue
  level=$(tell_balancer "$one" 'show cli level')
  case $level in user | operator) echo "the socket $one has the level $level, and needs the level admin"; exit 1 ;; esac
done
[ -n "$answering" ] || exit 75
[ "$direction" != ready ] || exit 0
for one in $answering; do
  moved="$moved $one"
  if move "$one" "$before" "$percent" "$direction"; then echo "$one: $2 has $percent %"; else give_up; fi
done
changed=$(date +%s)
[ -z "$regions" ] || [ "$failed" != 0 ] || for one in $answering; do settle "$one" || give_up; done
exit "$failed"
