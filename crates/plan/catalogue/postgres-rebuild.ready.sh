. ./prelude.sh
bin=$1 owner=$2 user=$3 tls=$4
cd /
data=$7 primary=$(conninfo "$5" "$6")
"$bin/pg_rewind" --version
is_standby=$(run_sql "$primary" 'SELECT pg_is_in_recovery()') || refuse "$5:$6 does not answer, or refuses the role $user"
system=$(run_sql "$primary replication=true" IDENTIFY_SYSTEM) || refuse "$5:$6 refuses replication; check its pg_hba.conf"
own=$(control 'Database system identifier' 2>/dev/null)
[ -z "$own" ] || [ "$own" = "${system%%|*}" ] || refuse "$data is no copy of the database at $5:$6; correct the path, or empty the directory"
[ "$is_standby" = f ] && [ -n "$own" ] || output baton_checked=part
