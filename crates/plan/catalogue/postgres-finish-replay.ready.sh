. ./prelude.sh
bin=$1 owner=$2 user=$3 tls=$4
cd /
is_allowed=$(run_sql "$(conninfo "$5" "$6")" "SELECT current_setting('is_superuser') FROM pg_stat_activity WHERE backend_type = 'startup'")
[ "$is_allowed" = on ] || output baton_checked=part
