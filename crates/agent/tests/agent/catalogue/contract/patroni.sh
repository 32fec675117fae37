# A Patroni standby cluster whose primary is lost. Its `pre_promote` script counts promotions, and can keep one pending.
. ./postgres.sh
needs="$needs patroni etcd curl"
standby='"standby_cluster": {"restore_command": "false"}'

# Starts the member $1 with PostgreSQL on port $2 and its API on port $3.
member() {
  cat >"$1.json" <<END
{"scope": "west", "name": "$1", "etcd3": {"host": "127.0.0.1:$port3"}, "watchdog": {"mode": "off"},
 "restapi": {"listen": "127.0.0.1:$3", "connect_address": "127.0.0.1:$3", "authentication": {"username": "a", "password": "b"}},
 "bootstrap": {"dcs": {"ttl": 120, "loop_wait": 1, "retry_timeout": 30, $standby}},
 "postgresql": {"listen": "127.0.0.1:$2", "connect_address": "127.0.0.1:$2", "data_dir": "$T/$1", "bin_dir": "$bin",
  "pgpass": "$T/$1.pgpass", "pre_promote": "sh $T/call pre_promote", "basebackup": ["no-sync", {"checkpoint": "fast"}],
  "copy": {"command": "sh $T/call copy", "no_leader": true, "no_master": true, "no_params": true},
  "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "postgres"}}}}
END
  spawn $as patroni "$1.json"
  await curl -fs "127.0.0.1:$3/health"
}
pre_promote() { echo >>effects; await test ! -e hold; }
is_standby() { curl -fs "127.0.0.1:$port2/patroni" | grep '"running".*"standby_leader".*replayed_location'; }
start() {
  spawn etcd --data-dir etcd --listen-client-urls "http://127.0.0.1:$port3" --advertise-client-urls "http://127.0.0.1:$port3" \
    --listen-peer-urls "http://127.0.0.1:$port4" --initial-advertise-peer-urls "http://127.0.0.1:$port4" \
    --initial-cluster "default=http://127.0.0.1:$port4"
  create data
  cp -a data saved
  await curl -fs "127.0.0.1:$port3/health"
  member data "$port1" "$port2"
  printf 'Basic %s' "$(printf a:b | base64)" >authorization
  replace curl
  replace seq
}
# The probe asks three times, and not for 20 seconds.
on_seq() { seq 3; }
reset() {
  await curl -fs -u a:b -X PATCH -d "{$standby}" "127.0.0.1:$port2/config"
  await is_standby
  : >effects
  case $fault in KilledPending) touch hold ;; KilledElsewhere) member other "$port5" "$port6" ;; esac
}
absent() { echo "url=http://127.0.0.1:$port6"; }
params() {
  # Patroni promotes its leader, whichever member is asked.
  [ "$fault" != KilledElsewhere ] || port2=$port6
  lines "url=http://127.0.0.1:$port2" position=lost
  [ "$fault" = Refused ] || echo "authorization=file:$T/authorization"
}
on_curl() { case "$*" in *standby_cluster*) intercept curl "$@" ;; *) exec curl "$@" ;; esac; }
is_primary() { curl -fs "127.0.0.1:$port2/patroni" | grep '"location"'; }
shows_effect() { is_primary; }
finish() { rm -f hold; [ "$fault" = Refused ] || await is_primary; }
stop() { stop_spawned; halt data; halt other; }

configure() { await curl -fs -u a:b -X PATCH -d "{\"standby_cluster\": $1}" "127.0.0.1:$port2/config"; }
case $template in
  patroni-rebuild)
    reset() { await is_standby; configure '{"create_replica_methods": ["copy"]}'; await grep create_replica data/patroni.dynamic.json; }
    copy() { await test ! -e hold; cp -aT saved data; touch data/copied; }
    params() { lines "url=http://127.0.0.1:$port2" "data=$T/data"; }
    absent() { echo "data=$T/no-such"; }
    hold() { touch hold; }
    finish() { rm hold; }
    shows_effect() { [ -e data/copied ] && prints t sql 'SELECT pg_is_in_recovery()'; } ;;
  patroni-demote)
    reset() { configure null; await is_primary; }
    params() { lines "url=http://127.0.0.1:$port2" "leader=http://127.0.0.1:$port5" "port=$port5" "authorization=file:$T/authorization"; }
    # It answers for the cluster that this one is to follow.
    on_curl() { case "$*" in *":$port5/patroni") echo '{"state": "running", "role": "standby_leader"}' ;; *) exec curl "$@" ;; esac; }
    hold() { sql "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'" >frozen; kill -STOP "$(cat frozen)"; }
    finish() { kill -CONT "$(cat frozen)"; }
    shows_effect() { LC_ALL=C "$bin/pg_controldata" data | grep 'state:.*recovery'; } ;;
esac
