url=$1 position=$2
. ./prelude.sh
# `primary`, `paused` in maintenance mode, or how far it has replayed.
state() {
  curl -fs -m 5 "$url/patroni" | tr -d ' ' |
    sed -n '/"role":"\(master\|primary\)"/!s/.*"pause":true.*/paused/p; s/.*"role":"\(master\|primary\)".*"location":.*/primary/p; s/.*"replayed_location":\([0-9]*\).*/\1/p'
}
if [ "$0" = probe ]; then
  case $(curl -fs -m 5 "$url/config" | tr -d ' ') in *'"standby_cluster":{'*) exit 1 ;; esac
  for _ in $(seq 100); do [ "$(state)" != primary ] || exit 0; sleep 0.2; done
  exit 2
fi
change='"standby_cluster": null' is_lost=''
case $position in lost) position=0 is_lost=yes change="$change, \"postgresql\": {\"parameters\": {\"synchronous_standby_names\": \"\"}}" ;; esac
await_answer() {
  for _ in $(seq 30); do ! curl -s -m 1 -o /dev/null "$url/liveness" || return 0; sleep 1; done
  refuse "$url does not answer: nothing was changed"
}
until now=$(state) && [ -n "$now" ] && { [ "$now" = primary ] || [ "$now" = paused ] || [ "$now" -ge "$position" ]; }; do
  [ -n "$now" ] || await_answer
  sleep 0.1
done
[ "$now" != paused ] || { echo "$url is in maintenance mode: nothing was changed; run patronictl resume" >&2; exit 75; }
highest() { curl -fs -m 2 "$1" | tr -d ' ' | grep -o '_location":[0-9][0-9]*' | cut -d: -f2 | sort -n | tail -n 1; }
if [ -n "$is_lost" ] && [ "$now" != primary ]; then
  for member in $(curl -fs -m 5 "$url/cluster" | tr -d ' ' | grep -o '"api_url":"http[^"]*' | cut -d'"' -f4); do
    theirs=$(highest "$member") own=$(highest "$url/patroni")
    [ "${theirs:-0}" -le "${own:-$now}" ] ||
      refuse "$member has more WAL than the leader, and Patroni would discard it: nothing was changed; make that member the host of standby_cluster, or stop it"
  done
fi
status=$(authorization | curl -sS -m 10 -H @- -X PATCH "$url/config" -d "{$change}" -o /dev/null -w '%{http_code}') || :
case $status in
  2??) ;;
  401 | 403) echo "$url refuses changes (HTTP $status): check authorization and Patroni's allowlist" >&2; exit 75 ;;
  *) end_in doubt "$url gave no clear answer to the change (HTTP $status)" ;;
esac
until [ "$(state)" = primary ]; do sleep 0.1; done
