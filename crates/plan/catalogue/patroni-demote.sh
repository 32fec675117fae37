for value; do case $value in *[\"\\{}]*) echo "$value has a character that is special to JSON" >&2; exit 75 ;; esac; done
url=$1 leader=$2 port=$3
. ./prelude.sh
ask() { curl -fs -m 5 "$1/patroni" | tr -d ' '; }
host=${leader#*://}
paused() { echo "$1 is in maintenance mode: nothing was demoted; run patronictl resume" >&2; exit 75; }
theirs=$(ask "$leader")
case $theirs in
  *'"pause":true'*) paused "$leader" ;;
  *'"state":"running"'*) ;;
  *) echo "$leader does not answer, or its PostgreSQL does not run: nothing was demoted" >&2; exit 75 ;;
esac
own=$(ask "$url")
case $own in *'"pause":true'*) paused "$url" ;; esac
# Only a server that takes writes reports a `location`.
timeline_of_primary() { echo "$1" | sed -n '/"location"/s/.*"timeline":\([0-9]*\).*/\1/p'; }
timeline=$(timeline_of_primary "$own")
[ -z "$timeline" ] || [ "$timeline" != "$(timeline_of_primary "$theirs")" ] ||
  refuse "both clusters are primaries on timeline $timeline, so Patroni would overwrite the WAL of $url without a rewind: nothing was demoted; run patronictl switchover there first"
authorization | curl -fsS -m 10 -H @- -X PATCH "$url/config" \
  -d "{\"standby_cluster\": {\"host\": \"${host%:*}\", \"port\": $port}}" >&2
before='' position=''
until [ -n "$position" ] && [ "$position" = "$before" ]; do
  sleep 0.2
  before=$position position=''
  said=$(ask "$url") || continue
  case $said in
    *'"state":"running"'*'"role":"standby_leader"'*) position=$(echo "$said" | sed -n 's/.*"replayed_location":\([0-9]*\).*/\1/p') ;;
  esac
done
echo "position=$position" >>"$BATON_OUTPUT"
