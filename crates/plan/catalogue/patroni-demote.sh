for value; do case $value in *[\"\\{}]*) echo "$value has a character that is special to JSON" >&2; exit 75 ;; esac; done
url=$1 leader=$2 port=$3
. ./prelude.sh
ask() { curl -fs -m 5 "$1/patroni" | tr -d ' '; }
host=${leader#*://}
paused() { echo "$1 is in maintenance mode: nothing was demoted; run patronictl resume" >&2; exit 75; }
case $(ask "$leader") in
  *'"pause":true'*) paused "$leader" ;;
  *'"state":"running"'*) ;;
  *) echo "$leader does not answer, or its PostgreSQL does not run: nothing was demoted" >&2; exit 75 ;;
esac
case $(ask "$url") in *'"pause":true'*) paused "$url" ;; esac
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
