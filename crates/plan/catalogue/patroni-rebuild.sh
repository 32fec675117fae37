url=$1 data=$2
. ./prelude.sh
case $(curl -fsS -m 5 "$url/config" | tr -d ' ') in
  *'"pause":true'*) echo "$url is in maintenance mode, and would not copy: its data are left alone" >&2; exit 75 ;;
  *'"standby_cluster":{'*'"create_replica_methods":['*) ;;
  *) echo "$url is no standby cluster with create_replica_methods: its data are left alone" >&2; exit 75 ;;
esac
require_patroni_data
if [ -e "$data" ]; then mv "$data" "$data.baton-old-$$"; fi
# Those of earlier attempts as well.
for old in "$data".baton-old-*; do
  [ -e "$old" ] || continue
  server=$(sed -n 1p "$old/postmaster.pid" 2>/dev/null) || server=none
  # After a restart of the host, another process can have its number.
  while [ "$(readlink "/proc/$server/cwd")" = "$old" ]; do kill -QUIT "$server" || true; sleep 0.1; done
  # The new copy needs these directories empty. A relative link still works beside the data directory.
  for link in "$old/pg_wal" "$old"/pg_tblspc/*; do
    [ ! -L "$link" ] || [ ! -d "$link" ] || find "$link/" -mindepth 1 -maxdepth 1 \
      \( -name 'PG_[0-9]*_[0-9]*' -o -name archive_status -o -name summaries -o -name '[0-9A-F]???????*' -type f \) -exec rm -rf {} +
  done
  rm -rf "$old"
done
echo "waiting until Patroni runs a new copy in $data"
until patroni_shows '"state":"running".*"replayed_location":[0-9]' && [ -f "$data/PG_VERSION" ]; do sleep 0.5; done
