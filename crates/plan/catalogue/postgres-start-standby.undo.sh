. ./prelude.sh
data=$1 bin=$2 owner=$3
[ "$(cat "$data/baton.started-by" 2>/dev/null)" = "$BATON_RUN" ] || { echo "this run did not start it"; exit 0; }
status=0; as "$bin/pg_ctl" status -D "$data" >/dev/null || status=$?
[ "$status" = 3 ] || as "$bin/pg_ctl" stop -m fast -w -D "$data"
rm -f "$data/baton.started-by"
