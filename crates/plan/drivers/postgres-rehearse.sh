. ./prelude.sh
. ../drivers/postgres.sh
set -- "$BATON_PARAM_SCRATCH" "$bin" "$owner" "$host" "$port" "$user" "$tls"
. ../catalogue/postgres-rehearse.sh
