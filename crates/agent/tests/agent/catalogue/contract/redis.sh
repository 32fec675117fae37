# A Redis master with two replicas and two Sentinels. The step wants the replica on $port2.
needs='redis-server redis-cli'

serve() {
  port=$1 mode=$2
  shift 2
  lines "port $port" 'bind 127.0.0.1' "$@" >"$port.conf"
  spawn redis-server "$T/$port.conf" $mode
  await redis-cli -p "$port" ping
}
has() { count=$1 line=$2; shift 2; [ "$(redis-cli -p "$@" | grep -c "$line")" = "$count" ]; }
start() { replace redis-cli; replace seq; replace sleep; }
on_seq() { if [ "$1" = 90 ]; then seq 2; else seq "$1"; fi; }
# The old master steps down only while the probe waits for that.
on_sleep() { if [ "$fault" = KilledAfter ] && [ -e kill ]; then redis-cli -p "$port1" replicaof 127.0.0.1 "$port2"; else sleep 0.05; fi; }
reset() {
  stop
  rm -f log ./*.rdb
  serve "$port1" '' 'repl-diskless-sync no'
  serve "$port2" '' "replicaof 127.0.0.1 $port1" 'replica-priority 1' 'dbfilename 2.rdb'
  cp pids wanted
  serve "$port3" '' "replicaof 127.0.0.1 $port1" 'dbfilename 3.rdb'
  for port in $port2 $port3; do await has 1 link_status:up "$port" info replication; done
  for port in $port4 $port5; do serve "$port" --sentinel "sentinel monitor shop 127.0.0.1 $port1 2"; done
  for port in $port4 $port5; do await has 2 '^ok$' "$port" sentinel replicas shop; done
}
absent() { echo master=no-such; }
params() { lines "sentinels=127.0.0.1:$port4,127.0.0.1:$port5" master=shop "to=127.0.0.1:$port2"; }
on_redis() {
  case "$*" in *'sentinel failover'*) ;; *) exec redis-cli "$@" ;; esac
  case $fault in
    KilledPending) kill -STOP "$(tail -n 1 wanted)" ;;
    FailsLate)
      redis-cli -p "$port2" acl setuser default -slaveof -replicaof
      redis-cli -p "$port4" sentinel set shop failover-timeout 200 ;;
    *Elsewhere)
      kill -KILL "$(tail -n 1 wanted)"
      await has 1 disconnected "$port4" sentinel replicas shop ;;
  esac >/dev/null
  intercept redis-cli "$@"
}
shows_effect() { has 1 role:master "$port2" info replication; }
finish() {
  case $fault in
    KilledPending) kill -CONT "$(tail -n 1 wanted)" ;;
    KilledAfter) await has 0 failover_in_progress "$port4" sentinel master shop ;;
    # Sentinel would wait for the dead replica.
    KilledElsewhere)
      await grep +promoted-slave log
      redis-cli -p "$port4" sentinel set shop failover-timeout 1
      await has 0 failover_in_progress "$port4" sentinel master shop ;;
  esac
}
effects() {
  [ "$fault" != KilledAfter ] || has 1 role:slave "$port1" info replication
  grep -c +try-failover log
}
