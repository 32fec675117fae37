# The frame of a target. It gets its folder $T, its argument $kind, and $port1 to $port6. It defines:
#
#   needs      the real programs that it uses
#   start      starts the target, once
#   reset      brings it back to the state before the request
#   params     prints the step's parameters
#   absent     prints the parameters that differ for a target that does not exist
#   finish     lets a pending operation end, and waits for that
#   effects    prints how many operations the target has carried out since the reset
#   stop       stops its processes
#
# For the rows of `effects.rs`, it gets $template, and also defines:
#
#   hold           keeps the next effect back until `finish`, which the step's third pause calls
#   shows_effect   whether the effect is there
set -eu
cd "$T"
needs='' fault='' template=''
[ ! -e template ] || read -r template <template
[ ! -e fault ] || read -r fault <fault
PATH=${PATH#"$T/bin:"}:/usr/sbin

start() { :; }
reset() { :; }
finish() { :; }
effects() { wc -l <effects; }
shows_effect() { [ "$(effects)" = 1 ]; }
stop() { stop_spawned; }

missing() { for program in $needs; do command -v "$program" >/dev/null || echo "$program"; done; }
open() {
  chmod -R a+rwX .
  mkdir -m 755 bin
  [ -z "$needs" ] || touch is-real
  start
}
arrange() {
  fault=$1
  rm -f struck kill
  echo "$fault" >fault
  : >effects
  chmod a+rw fault effects
  reset
}
choose() { echo "$1" >template; rm -f bin/sleep pauses; }
delay() { hold; replace sleep; }
on_sleep() { echo >>pauses; if [ "$(wc -l <pauses)" = 3 ]; then finish >>log; else sleep 0.05; fi; }
lacks_effect() { ! shows_effect; }

lines() { printf '%s\n' "$@"; }
await() {
  for _ in $(seq 2000); do ! "$@" >/dev/null 2>&1 || return 0; sleep 0.05; done
  echo "waited in vain: $*" >&2
  exit 1
}
prints() { expected=$1; shift; [ "$("$@")" = "$expected" ]; }
spawn() { "$@" </dev/null >>log 2>&1 & echo $! >>pids; }
has_exited() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }
stop_spawned() {
  [ -e pids ] || return 0
  kill -KILL $(cat pids) 2>/dev/null || :
  for pid in $(cat pids); do await has_exited "$pid"; done
  rm pids
}

# Gives the step the function on_PROGRAM in place of the program. The name ends before a hyphen.
replace() { lines '#!/bin/sh' "set -- on_${1%-*} \"\$@\"" ". $T/call" >"bin/$1"; chmod 755 "bin/$1"; }
# Shortens the step's pauses.
hurry() { ln -s /bin/true bin/sleep; }
# A fault strikes only the first request.
strikes() { [ ! -e struck ] && : >struck; }
await_kill() { : >kill; while [ -e "$T/kill" ]; do sleep 0.1; done; exit 1; }

# Sends a request, with the faults that are the same for all targets.
intercept() {
  strikes || { "$@"; return; }
  case $fault in
    KilledBefore) await_kill ;;
    Killed*) "$@" >/dev/null; await_kill ;;
    AnswerLost) "$@" >/dev/null; exit 52 ;;
    RequestLost) exit 52 ;;
    *) "$@" ;;
  esac
}
