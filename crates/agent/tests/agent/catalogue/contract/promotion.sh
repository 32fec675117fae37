# A PostgreSQL standby behind a relay. A `restore_command` that hangs keeps the promotion pending.
. ./postgres.sh
needs="$needs socat"

start() {
  create data
  echo "restore_command = 'sh $T/call restore'" >>data/postgresql.conf
  spawn socat "TCP-LISTEN:$port2,bind=127.0.0.1,fork,reuseaddr" "EXEC:sh call relay"
}
restore() {
  [ "$fault" != ComesLate ] || exit 1
  [ -e armed ] && { [ -e data/promote ] || grep -q 'received promote request' data.log; } && strikes || exit 1
  if [ "$fault" = FailsLate ]; then kill -QUIT "$(head -n 1 data/postmaster.pid)"; exit 1; else await_kill; fi
}
relay() {
  # The first connection is the check of readiness.
  if [ "$fault" = KilledBefore ] && ! mkdir checked && strikes; then await_kill; fi
  exec socat - "TCP:127.0.0.1:$port1"
}
reset() {
  halt data fast
  rm -f armed data.log
  $as touch data/standby.signal
  launch data
  touch armed
}
absent() { echo "port=$port3"; }
params() { lines host=127.0.0.1 "port=$port2"; }
shows_effect() { prints f sql 'SELECT pg_is_in_recovery()'; }
finish() {
  rm -f kill
  [ "$fault" = FailsLate ] || await prints f sql 'SELECT pg_is_in_recovery()'
}
effects() { grep -c 'selected new timeline' data.log || :; }
