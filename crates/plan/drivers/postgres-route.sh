. ./prelude.sh
set +f
. ../drivers/postgres.sh
set -f -- "$bin" "$owner" "$user" "$tls" "$host" "$port" "$BATON_STANDBY_HOST" "$BATON_STANDBY_PORT" "$BATON_PARAM_STANDBYS" 'do'
. ../catalogue/postgres-redirect.sh
