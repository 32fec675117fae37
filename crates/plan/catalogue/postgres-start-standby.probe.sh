. ./prelude.sh
data=$1 bin=$2 owner=$3
as "$bin/pg_ctl" status -D "$data" >/dev/null
case $? in 0) server_has_started || exit 1 ;; 3) exit 1 ;; *) exit 2 ;; esac
