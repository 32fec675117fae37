if [ "$BATON_REGION" = "$2" ]; then data=$3; else data=$4; fi
control=$(LC_ALL=C "$1/pg_controldata" "$data") || exit 2
# A crashed primary that starts as a standby is "in production" until its recovery begins.
[ ! -e "$data/standby.signal" ] || exit 1
echo "$control" | grep -q 'state: *in production' || exit 1
kill -0 "$(head -n 1 "$data/postmaster.pid")" || exit 1
