. ./prelude.sh
bin=$1 user=$2 owner=postgres
if [ "$BATON_REGION" = "$3" ]; then shift 3; else shift 6; fi
data=$1 host=$2 port=$3
control=$(LC_ALL=C "$bin/pg_controldata" "$data") || exit 2
# A crashed primary that starts as a standby is "in production" until its recovery begins.
[ ! -e "$data/standby.signal" ] || exit 1
pid=$(head -n 1 "$data/postmaster.pid")
kill -0 "$pid" || {
  server_is_hidden || exit 1
  echo "the server runs in a container, where this agent cannot control it" >&2; exit 2
}
# A primary that recovers from a crash, or is between a stop and a start, may serve again in a moment.
case $(echo "$control" | sed -n 's/^Database cluster state: *//p') in
  "in production") ;;
  "in crash recovery" | "shutting down" | "shut down") exit 2 ;;
  *) exit 1 ;;
esac
# A primary that blocks its clients may recover by itself. Without an answer, Baton calls a person and moves nothing.
blocks() { echo "the primary $1" >&2; exit 2; }
timeout 2 "$bin/pg_isready" --quiet --timeout 0 --host "$host" --port "$port" --username "$user" --dbname postgres
case $? in
  1) blocks "rejects new connections, as in a smart shutdown" ;;
  124) blocks "does not answer at $host:$port" ;;
  2) blocks "cannot be reached at $host:$port" ;;
esac
# The titles of its processes need no login, and no free connection.
waits() {
  grep -saoHE ' waiting for [0-9A-F]+/[0-9A-F]+' /proc/[0-9]*/cmdline | while read -r found; do
    if grep -qsx "PPid:.$pid" "${found%/cmdline:*}/status"; then echo "$found"; fi
  done | grep .
}
if before=$(waits) && sleep 0.5 && waits | grep -qxF "$before"; then blocks "holds commits back until a synchronous standby answers"; fi
