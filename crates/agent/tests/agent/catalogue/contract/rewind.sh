# An old primary whose copy was promoted, and pg_rewind.
. ./postgres.sh

start() {
  create old
  launch old
  drop_templates
  halt old fast
  cp -a old data
  launch old
  sql 'CREATE TABLE lost ()'
  halt old fast
  $as touch data/standby.signal
  launch data
  sql 'SELECT pg_promote()'
  sql CHECKPOINT
  ln -s "$bin/pg_ctl" "$bin/pg_controldata" "$bin/initdb" bin
  replace pg_rewind
}
reset() {
  rm -rf target target.baton-*
  cp -a old target
  case $fault in
    FailsLate) chmod a-w target/pg_hba.conf ;;
    # It writes this file last, and a pipe without a reader blocks it there.
    KilledPending) $as mkfifo target/backup_label ;;
  esac
}
absent() { echo "data=$T/no-such"; }
params() { lines "data=$T/target" "bin=$T/bin" "source=host=127.0.0.1 port=$port1 user=postgres dbname=postgres"; }
rewind() {
  echo >>effects
  [ "$fault" = KilledPending ] || { "$bin/pg_rewind" "$@"; return; }
  "$bin/pg_rewind" "$@" &
  await test -e target/pg_wal/00000002.history
}
on_pg_rewind() { if [ "$1" = --version ]; then "$bin/pg_rewind" "$@"; else intercept rewind "$@"; fi; }
