. ./prelude.sh
. ../drivers/postgres.sh
set -- "$data" "$bin" "$owner" "$BATON_PRIMARY_HOST" "$BATON_PRIMARY_PORT" "$user" "$tls" "$BATON_PARAM_SCRATCH" "$BATON_PARAM_DELETE" "$BATON_DISCARD"
. ../catalogue/postgres-rebuild.sh
