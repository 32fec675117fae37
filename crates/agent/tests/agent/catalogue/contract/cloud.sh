# An operation of a cloud. Its phase is idle, hidden, pending, and then done, failed or elsewhere.
phase=idle
[ ! -e phase ] || read -r phase <phase

case "$*" in on_*no-such*) echo 'An error occurred (NotFound)' >&2; exit 254 ;; esac

shows_effect() { [ "$phase $(effects)" = 'done 1' ]; }
reset() { echo idle >phase; }
accept() {
  echo >>effects
  if [ "$fault" = KilledPending ]; then echo pending >phase; else echo hidden >phase; fi
}
finish() {
  case $phase/$fault in idle/*) echo idle ;; */FailsLate) echo failed ;; *Elsewhere) echo elsewhere ;; *) echo done ;; esac >phase
}
# A step that lives sees each phase.
advance() { case $fault/$phase in Killed*) ;; */hidden) echo pending >phase ;; */pending) finish ;; esac; }
# Accepts a request, or prints the refusal.
request() {
  [ "$fault" != Refused ] || { : >struck; echo "$1"; exit 1; }
  intercept accept
}
