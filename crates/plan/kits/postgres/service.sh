if [ "$BATON_REGION" = "$2" ]; then data=$3; else data=$4; fi
control=$(LC_ALL=C "$1/pg_controldata" "$data") || exit 2
# A crashed primary that starts as a standby is "in production" until its recovery begins.
[ ! -e "$data/standby.signal" ] || exit 1
kill -0 "$(head -n 1 "$data/postmaster.pid")" || exit 1
# A primary that recovers from a crash, or is between a stop and a start, may serve again in a moment.
case $(echo "$control" | sed -n 's/^Database cluster state: *//p') in
  "in production") ;;
  "in crash recovery" | "shutting down" | "shut down") exit 2 ;;
  *) exit 1 ;;
esac
