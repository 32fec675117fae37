. ./prelude.sh
. ../drivers/postgres.sh
set -- "$bin" "$owner" "$user" "$tls" "$BATON_STANDBY_HOST" "$BATON_STANDBY_PORT" "$BATON_PRIMARY_HOST" "$BATON_PRIMARY_PORT" \
  "$data" "$BATON_PARAM_LOSE_SLOTS" "$BATON_MODE" true
. ../catalogue/postgres-prepare.sh
