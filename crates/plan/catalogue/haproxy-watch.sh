for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
balancers=$(printf %s "$1" | tr , ' ') backend=$2 only=$3 except=$4 left=$5 limit=$6
look() {
  for one in $balancers; do
    case $one in /*) at=UNIX-CONNECT:$one ;; *) at=TCP:$one,connect-timeout=3 ;; esac
    said=$(echo "show servers state $backend;show stat $backend 4 -1" | socat -t3 -T3 - "$at") && [ -n "$said" ] ||
      { echo "$one does not answer" >&2; return 1; }
    printf 'at %s\n%s\n' "$one" "$said"
  done
}
first=$(look) || exit 1
now=$first
while :; do
  printf '%s\n' "$first" now "$now" | awk -v only="$only" -v except="$except" -v limit="$limit" -v left="$left" '
    function sick(why) { print why >"/dev/stderr"; failed = 1 }
    $0 == "now" { now = 1 }
    $1 == "at" { at = $2; if (now) count[at] = 0 }
    # Columns 6, 7, 8 and 12: operational state, administrative state, weight, result of the last check.
    now && $1 ~ /^[0-9]+$/ && NF > 12 && (only != "" ? $4 == only : $4 != except && $7 % 4 == 0 && $7 < 8 && $8 > 0) {
      watched[$4]; count[at]++
      if ($6 != 1 && $6 != 2) sick(at ": " $4 " is not up")
      else if ($12 == 2) sick(at ": " $4 " has failed a health check")
    }
    # Counters 8, 14, 15 and 44: requests, failed connections, failed answers, statuses from 500 on.
    split($0, stat, ",") > 44 {
      sign = now ? 1 : -1
      requests[stat[2]] += sign * stat[8]; errors[stat[2]] += sign * (stat[14] + stat[15] + stat[44])
    }
    END {
      for (at in count) if (!count[at]) sick(at ": " (only != "" ? "there is no server " only : "no other server takes traffic"))
      for (name in watched) {
        told = name " had " errors[name] " errors in " requests[name] " requests"
        # Before the end, a few requests prove nothing.
        if (errors[name] > 0 && errors[name] * 100 > limit * requests[name] && (left == 0 || errors[name] >= 20)) sick(told)
        else if (left == 0) print told
      }
      exit failed
    }' || exit 1
  [ "$left" -gt 0 ] || exit 0
  sleep 1
  left=$((left - 1))
  now=$(look) || exit 1
done
