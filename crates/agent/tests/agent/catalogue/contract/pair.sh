# A PostgreSQL primary and its standby. Each row begins where the one before it has ended.
. ./postgres.sh

start() {
  create data
  launch data
  $as "$bin/pg_basebackup" -NR -c fast -h 127.0.0.1 -p "$port1" -U postgres -D copy
  lines "port = $port2" 'max_standby_streaming_delay = -1' 'wal_retrieve_retry_interval = 100ms' \
    "restore_command = 'while [ -e $T/hold ]; do sleep 0.05; done; false'" >>copy/postgresql.conf
  ln -s "$bin/postgres" "$bin/pg_controldata" "$bin/pg_rewind" "$bin/pg_basebackup" bin
  replace psql
  replace pg_ctl
}
stop() { thaw; halt data; halt copy; stop_spawned; }
on_psql() { sed 's/pg_reload_conf()/true/' | "$bin/psql" "$@"; }
on_pg_ctl() { [ "$1" != start ] || disconnect; exec "$bin/pg_ctl" "$@"; }
disconnect() { echo "primary_conninfo = 'host=127.0.0.1 port=$port3 user=postgres'" >>copy/postgresql.auto.conf; }
reload() { $as "$bin/pg_ctl" reload -D "$1"; }
on_copy() { sql "$1" "$port2"; }
streams() { prints streaming on_copy 'SELECT status FROM pg_stat_wal_receiver'; }
find_session() { sql "SELECT pid FROM pg_stat_activity WHERE $1" "${2-}" | grep .; }
freeze() { await find_session "$1"; find_session "$1" >frozen; kill -STOP "$(cat frozen)"; }
thaw() { [ ! -e frozen ] || kill -CONT "$(cat frozen)" || :; rm -f frozen; }
primary() { lines host=127.0.0.1 "port=$port1" "$@"; }
params() { primary; }
absent() { echo "port=$port3"; }
# The programs in $T/bin hold back a reload, and the connection of a standby that starts.
hold() { :; }

case $template in
  postgres-checkpoint)
    reset() { sql 'CREATE TABLE orders AS SELECT pg_current_wal_insert_lsn() AS written'; }
    shows_effect() { prints t sql 'SELECT checkpoint_lsn > written FROM pg_control_checkpoint(), orders'; } ;;
  postgres-verify-write)
    shows_effect() { prints 1 sql 'SELECT count(*) FROM baton_writes'; } ;;
  postgres-stop-writes)
    writer="query = 'SELECT pg_sleep(600)'"
    # This role may not see the details of the writer's session.
    reset() { sql 'CREATE ROLE app LOGIN; CREATE ROLE owner LOGIN IN ROLE pg_signal_backend; ALTER DATABASE template1 OWNER TO owner'; }
    params() { primary database=template1 user=owner; }
    absent() { echo database=no-such; }
    hold() {
      spawn "$bin/psql" -X -h 127.0.0.1 -p "$port1" -U app -c 'SELECT pg_sleep(600)' template1
      freeze "$writer"
      spawn sh call finish
    }
    # This step pauses in the server.
    finish() { await find_session "wait_event = 'PgSleep' AND NOT $writer"; thaw; }
    shows_effect() { ! find_session "$writer"; } ;;
  postgres-commit-alone)
    reset() { sql "ALTER SYSTEM SET synchronous_standby_names = 'gone'"; reload data; await lacks_effect; }
    params() { primary "bin=$T/bin"; }
    finish() { reload data; }
    shows_effect() { prints '' sql 'SHOW synchronous_standby_names'; } ;;
  postgres-start-standby)
    params() { echo "data=$T/copy"; }
    absent() { echo "data=$T/no-such"; }
    # An earlier attempt has started the server.
    hold() { touch hold; $as "$bin/pg_ctl" start -W -D "$T/copy" -l copy.log; await grep starting copy/postmaster.pid; }
    finish() { rm hold; }
    shows_effect() { on_copy SELECT; } ;;
  postgres-finish-replay)
    reset() { await on_copy 'TABLE orders'; }
    params() { lines host=127.0.0.1 "port=$port2"; }
    hold() {
      spawn sh call on_copy 'SELECT pg_sleep(600) FROM orders'
      await find_session "wait_event = 'PgSleep'" "$port2"
      sql 'DROP TABLE orders'
      await prints t on_copy "SELECT pg_last_wal_receive_lsn() >= '$(sql 'SELECT pg_current_wal_flush_lsn()')'"
      await find_session "wait_event_type = 'Lock'" "$port2"
    }
    # The step counts its pauses.
    on_sleep() { sleep "$1"; }
    shows_effect() { prints 0 on_copy "SELECT count(*) FROM pg_class WHERE relname = 'orders'"; } ;;
  postgres-redirect)
    reset() { disconnect; reload copy; await lacks_effect; }
    params() { primary old-host=127.0.0.1 "old-port=$port3" "standbys=127.0.0.1:$port2" "bin=$T/bin"; }
    absent() { echo "standbys=127.0.0.1:$port3"; }
    finish() { reload copy; }
    shows_effect() { streams; } ;;
  postgres-rebuild)
    reset() { halt copy fast; }
    params() { primary "data=$T/copy" "bin=$T/bin"; }
    finish() { $as sed -i '$d' copy/postgresql.auto.conf; reload copy; }
    shows_effect() { streams; } ;;
  postgres-stop | postgres-fence)
    reset() { halt copy; halt data fast; rm -f data/standby.signal; launch data; }
    params() { echo "data=$T/data"; [ "$template" = postgres-stop ] || echo mode=fast; }
    absent() { echo "data=$T/no-such"; }
    hold() { freeze "backend_type = 'checkpointer'"; }
    finish() { thaw; }
    shows_effect() { LC_ALL=C "$bin/pg_controldata" data | grep 'shut down$'; } ;;
esac
