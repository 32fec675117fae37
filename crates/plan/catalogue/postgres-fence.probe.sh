. ./prelude.sh
data=$1 bin=$2 owner=$3
! server_is_hidden || exit 1
as "$bin/pg_ctl" status -D "$data" >/dev/null
case $? in
  3) [ -f "$data/standby.signal" ] ;;
  0) exit 1 ;;
  *) exit 2 ;;
esac
