. ./prelude.sh
owner=$3
"$2/pg_ctl" --version
[ ! -f "$1/PG_VERSION" ] || as test -O "$1" || refuse "$1 does not belong to the user $(as id -un)"
[ -f "$1/standby.signal" ] || output baton_checked=part
