# PostgreSQL servers, for the targets that need them.
bin=/usr/lib/postgresql/15/bin
needs=$bin/initdb as=''
[ "$(id -u)" != 0 ] || as='setpriv --reuid=postgres --regid=postgres --init-groups --'

sql() { "$bin/psql" -XAtq -h 127.0.0.1 -p "${2:-$port1}" -U postgres -c "$1"; }
create() {
  $as "$bin/initdb" --no-sync --wal-segsize=1 -k -U postgres -A trust -D "$1"
  lines "listen_addresses = '127.0.0.1'" "unix_socket_directories = '$T'" 'fsync = off' 'shared_buffers = 8MB' \
    'wal_keep_size = 64MB' >>"$1/postgresql.conf"
}
launch() { $as "$bin/pg_ctl" start -w -D "$1" -l "$1.log" -o "-p $port1"; }
# A third of the files is quicker to copy.
drop_templates() { for name in template0 template1; do sql "ALTER DATABASE $name IS_TEMPLATE false"; sql "DROP DATABASE $name"; done; }
halt() { $as "$bin/pg_ctl" stop -w -m "${2:-immediate}" -D "$1" || :; }
stop() { halt data; stop_spawned; }
