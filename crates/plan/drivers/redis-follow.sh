. ./prelude.sh
. ../drivers/server.sh
. ../drivers/redis.sh
. ../drivers/redis-mark.sh
# While this command runs, the side cannot take over. So it ends when the primary is gone.
ask_primary() {
  send 3 -h "$BATON_PRIMARY_HOST" -p "$BATON_PRIMARY_PORT" "$@" || { echo "the primary at $BATON_PRIMARY_HOST:$BATON_PRIMARY_PORT fails: $said" >&2; exit 1; }
}
ask_primary GET baton:lineage
wanted=${said%% *}

# The server may be unable to read its files.
if ! bring_up; then
  aside=$data/baton.discarded-$(date +%s)
  [ -z "$(find_pids)" ] && mkdir "$aside" || exit 1
  for file in $files; do [ ! -e "$data/$file" ] || mv "$data/$file" "$aside"; done
  bring_up || { for file in "$aside"/*; do [ ! -e "$file" ] || mv "$file" "$data"; done; rmdir "$aside"; exit 1; }
  echo "the server did not start with its files; they are now in $aside"
fi
require_setup
tell INFO replication
# shellcheck disable=SC2086 # It is a host and a port.
[ "$(field role)" != master ] || tell REPLICAOF $nowhere
own=$(field master_replid) offset=$(field master_repl_offset)
read_mark || { echo "$said" >&2; exit 1; }
tell INFO keyspace
keys=$(field 'db[0-9]*' | awk -F '[=,]' '{ sum += $2 } END { print sum + 0 }')
[ "$lineage" = none ] || keys=$((keys - 1))
ask_primary INFO replication
if [ "$own" = "$(field master_replid)" ] || { [ "$own" = "$(field master_replid2)" ] && [ "$offset" -lt "$(field second_repl_offset)" ]; }; then keys=0; fi
if [ "$keys" -gt 0 ] && [ "$lineage" != "$wanted" ]; then
  if [ "$lineage" != none ] && [ "${lineage%/*}" != "${wanted%/*}" ] && [ "$BATON_DISCARD" != all ]; then
    echo "this server has $keys keys of another database" >&2
    exit 77
  fi
  saved=$data/baton.discarded-${lineage#*/}-$position.rdb
  if [ ! -e "$saved" ]; then
    send 43200 -s "$socket" SAVE || { echo "the data of this side cannot be saved: $said; make room in $data" >&2; exit 1; }
    tell CONFIG GET dbfilename
    ln "$data/$(printf '%s\n' "$said" | sed 1d)" "$saved"
  fi
  echo "this side may have writes that the primary lacks; its data is saved in $saved"
  # Each restart of a primary leaves such a file on its copies.
  # shellcheck disable=SC2012 # Baton has chosen the names.
  ls -t "$data"/baton.discarded-*.rdb | sed 1,3d | while read -r file; do rm -f "$file"; done
fi

tell CONFIG SET masteruser "$user"
printf %s "${REDISCLI_AUTH-}" | tell -x CONFIG SET masterauth
tell REPLICAOF "$BATON_PRIMARY_HOST" "$BATON_PRIMARY_PORT"
tries=0
# The server answers nothing while it drops a large data set.
while ask INFO replication || ! is_absent || { echo "the server has stopped; read its logfile" >&2; exit 1; }; [ "$(field master_link_status)" != up ]; do
  if [ "$(field master_sync_in_progress)" = 0 ]; then tries=$((tries + 1)); fi
  ask_primary INFO replication
  # A primary may delay a full copy, in order to send it to several replicas.
  case $said in *state=wait_bgsave*) tries=$((tries - (tries > 0))) ;; esac
  [ "$tries" -lt 50 ] || { echo "the server does not copy $BATON_PRIMARY_HOST:$BATON_PRIMARY_PORT; read its logfile" >&2; exit 1; }
  sleep 0.2
done
