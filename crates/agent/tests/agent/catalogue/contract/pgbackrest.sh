# A PostgreSQL server with a pgBackRest repository.
. ./postgres.sh
needs="$needs pgbackrest"

backrest() { $as pgbackrest --config="$T/config" --stanza=shop "$@"; }
start() {
  create data
  lines '[global]' "repo1-path=$T/repo" "lock-path=$T/lock" log-level-file=off start-fast=y archive-check=n compress-type=none \
    repo1-bundle=y '[shop]' "pg1-path=$T/data" "pg1-port=$port1" "pg1-socket-path=$T" pg1-user=postgres >config
  launch data
  drop_templates
  replace pgbackrest
}
reset() { rm -rf repo; backrest stanza-create; }
absent() { echo stanza=no-such; }
params() { lines stanza=shop "config=$T/config" type=full; }
on_pgbackrest() {
  case "$*" in *' backup') ;; *) exec pgbackrest "$@" ;; esac
  if [ "$fault" = KilledPending ] && strikes; then
    pgbackrest --log-level-console=info "$@" | { grep -q 'backup start archive'; await_kill; }
  elif [ "$fault" = FailsLate ] && strikes; then
    (umask 777; echo >data/unreadable)
    trap 'rm -f data/unreadable' EXIT
  fi
  intercept pgbackrest "$@"
}
# The backup is in a repository that cannot be read now.
finish() { [ "$fault" != KilledElsewhere ] || chmod 0 repo; }
effects() { chmod 700 repo; backrest info | grep -c 'full backup:' || :; }

if [ "$template" = pgbackrest-restore ]; then
  reset() { backrest stanza-create; backrest --type=full backup; }
  params() { lines stanza=shop "config=$T/config" "data=$T/restored"; }
  # pgBackRest restores this file last.
  shows_effect() { [ -f restored/global/pg_control ]; }
fi
