# Deletes the data of a Patroni standby cluster's leader, so that Patroni makes a new copy. Use it for an old primary that was
# lost. Patroni needs a method with `no_leader` in `standby_cluster.create_replica_methods`.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      Patroni answers, and the agent may rename and delete the data directory.
# Undo:       none: the data are gone.
# Traps:      `pg_rewind` cannot replace this step. A restarted primary and its promoted standby can have the same timeline
#             number, and pg_rewind then misses that they differ.
#             PostgreSQL's files in a linked `pg_wal` and in tablespaces are deleted too. The data directory must not be a mount
#             point.
#             The agent must run on the database's host, as root or as the owner of the data.
# Tested:     against Patroni 3.0.2 and 4.1.5 with PostgreSQL 15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: patroni-rebuild
  description: Has Patroni copy the data of a standby cluster's leader anew.
spec:
  params:
    url: {type: string, pattern: "https?://[^/]+", description: "Patroni's REST API on this host."}
    data: {type: string, pattern: "/.*[^/]", description: "The data directory."}
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - |
      url=$1 data=$2
      case $(curl -fsS -m 5 "$url/config" | tr -d ' ') in
        *'"pause":true'*) echo "$url is in maintenance mode, and would not copy: its data are left alone" >&2; exit 75 ;;
        *'"standby_cluster":{'*'"create_replica_methods":['*) ;;
        *) echo "$url is no standby cluster with create_replica_methods: its data are left alone" >&2; exit 75 ;;
      esac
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
    - patroni-rebuild
    - ${params.url}
    - ${params.data}
  noEffect: [75]
  retry: {attempts: 3, backoff: 1s, maxBackoff: 5s}
  ready:
    command:
      - sh
      - -euc
      - |
        curl -fsS -m 10 -o /dev/null "$1/config"
        [ -w "$(dirname "$2")" ] && { [ ! -e "$2" ] || [ -w "$2" ]; } || { echo "the agent may not rename and delete $2" >&2; exit 1; }
      - patroni-rebuild
      - ${params.url}
      - ${params.data}
  timeout: 5m
  estimate: 2s
