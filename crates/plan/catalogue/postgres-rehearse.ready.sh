. ./prelude.sh
owner=$3 tls=$7
"$2/pg_basebackup" --version
as test -w "$1" || { echo "the user $(as id -un) cannot write to $1" >&2; exit 1; }
[ "$tls" != host ] || tls=/etc/ssl/certs/ca-certificates.crt
as env ${tls:+PGSSLMODE=verify-full "PGSSLROOTCERT=$tls"} "$2/psql" -XAtqw -h "$4" -p "$5" -U "$6" -d replication=true -c IDENTIFY_SYSTEM
