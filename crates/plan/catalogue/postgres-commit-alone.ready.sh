. ./prelude.sh
bin=$1 owner=$2 user=$3 tls=$4
cd /
server=$(conninfo "$5" "$6")
run_sql "$server" 'SHOW synchronous_standby_names'
[ "$(run_sql "$server" 'SHOW is_superuser')" = on ] || output baton_checked=part
