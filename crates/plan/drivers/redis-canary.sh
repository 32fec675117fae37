. ./prelude.sh
[ -z "$BIN" ] || PATH=$BIN:$PATH
[ -n "${REDISCLI_AUTH-}" ] || unset REDISCLI_AUTH
cli=$(command -v redis-cli || command -v valkey-cli) || refuse "the agent finds neither redis-cli nor valkey-cli"
if said=$("$cli" -e -h "$HOST" -p "$PORT" ${LOGIN:+--user "$LOGIN"} INCR "baton:canary:$SENDER" 2>&1); then
  output "count=$said"
  exit
fi
# Another server would answer the same.
case $said in *NOAUTH* | *WRONGPASS* | *NOPERM* | *DENIED* | *OOM* | *BUSY* | *'max number of clients'*) refuse "$said" ;; esac
echo "$said" >&2
exit 1
