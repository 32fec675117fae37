. ./prelude.sh
require_plain_paths "$1"
bin=$2 owner=$3 user=$6 tls=$7
cd /
folder=$(as mktemp -d "$1/baton-copy.XXXXXX")
copy=$folder/data standby=$(conninfo "$4" "$5")
trap 'as "$bin/pg_ctl" stop -m immediate -w -D "$copy" >/dev/null 2>&1 || true; as rm -rf "$folder"' EXIT
trap 'exit 1' HUP INT TERM
tablespaces=$(run_sql "$standby" "SELECT replace(path, '=', '\=') || '=' || replace(:'a', '=', '\=') || '/' || oid
  FROM pg_tablespace, pg_tablespace_location(oid) path WHERE path LIKE '/%'" "$folder")
set --
while read -r mapping; do [ -z "$mapping" ] || set -- "$@" -T "$mapping"; done <<END
$tablespaces
END
as "$bin/pg_basebackup" -w -N -c fast -d "$standby" -D "$copy" "$@"
as rm -f "$copy"/*.conf
as touch "$copy/standby.signal" "$copy/pg_ident.conf"
echo "local all all trust" | as tee "$copy/pg_hba.conf" >/dev/null
{ printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$folder'" "port = 5432" "fsync = off" "max_logical_replication_workers = 0"
  # A standby needs at least the limits of its primary.
  as env LC_ALL=C "$bin/pg_controldata" "$copy" | sed -n 's/_xact/_transaction/; s/^\(max_[a-z_]*\) setting:/\1 =/p'
} | as tee "$copy/postgresql.conf" >/dev/null
as "$bin/pg_ctl" start -w -t 86400 -D "$copy" -l "$copy/startup.log" && as "$bin/pg_ctl" promote -w -t 86400 -D "$copy" ||
  { tail -n 5 "$copy/startup.log" >&2; exit 1; }
as "$bin/psql" -XAtqw -v ON_ERROR_STOP=1 -h "$folder" -p 5432 -U "$user" -d postgres -c 'CREATE TABLE baton_rehearsal AS SELECT now()' \
  -c "SELECT 'timeline=' || ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int" >> "$BATON_OUTPUT"
