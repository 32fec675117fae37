. ./prelude.sh
. ../drivers/postgres.sh
set -- "$data" "$bin" "$owner" "$BATON_MODE"
. ../catalogue/postgres-stop.sh
