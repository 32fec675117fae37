# Stops an old PostgreSQL primary on its own host, and creates `standby.signal` in its data directory. If someone starts the
# server again, it is a standby and not a second primary.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      no server runs on the data directory, and `standby.signal` exists.
# Ready:      pg_ctl is installed, and the agent can act as the owner of the data directory.
# Undo:       none. Bring the server back as a standby with `postgres-rebuild`. Only if no standby was promoted may you lift the
#             fence: delete `standby.signal`, and start the server. `postgres-stop` has that undo.
# Traps:      the step cannot fence a host that is unreachable. Make it `optional` only if something else keeps writes away.
#             `default_transaction_read_only` is no substitute: `BEGIN READ WRITE` overrides it.
#             The step clears the recovery target of an earlier restore, at which the server would promote itself.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-fence
  description: Stops an old PostgreSQL primary and keeps it from coming back as one.
spec:
  params:
    data: {type: string, pattern: "/.+", description: "The data directory."}
    mode: {type: string, enum: [fast, immediate], default: immediate, description: "`fast` flushes to standbys that are connected; `immediate` does not wait."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where pg_ctl is."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  outputs:
    final_lineage: The lineage of the primary that has stopped. It tells a dataset that its home takes no more writes.
    final_position: A standby with this position has every commit. Empty unless the server has stopped cleanly.
  idempotent: true
  # A fence that fires late, after the old primary was rebuilt as a standby, would stop that.
  strict: true
  command:
    - sh
    - -euc
    - |
      as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
      data=$1 mode=$2 bin=$3 user=$4
      [ -f "$data/PG_VERSION" ] || { echo "$data is no data directory" >&2; exit 1; }
      # The last line of several counts.
      aimless=$(for kind in '' _lsn _name _time _xid; do echo "recovery_target$kind = ''"; done)
      [ "$(tail -n 5 "$data/postgresql.auto.conf")" = "$aimless" ] || printf '\n%s\n' "$aimless" | as tee -a "$data/postgresql.auto.conf" >/dev/null
      as touch "$data/standby.signal"
      # 3: no server is running; 0: one is.
      status=0; as "$bin/pg_ctl" status -D "$data" >/dev/null || status=$?
      [ "$status" = 3 ] || as "$bin/pg_ctl" stop -m "$mode" -w -D "$data"
      control() { as env LC_ALL=C "$bin/pg_controldata" "$data" | sed -n "s/^$1: *//p"; }
      state=$(control 'Database cluster state') final= position= lineage=
      case $state in "shut down" | "shutting down" | "in production") lineage=$(control 'Database system identifier')/$(control "Latest checkpoint's TimeLineID") ;; esac
      if [ "$state" = "shut down" ]; then
        final=$(control 'Latest checkpoint location')
        position=$((0x$${final%/*} * 4294967296 + 0x$${final#*/}))
      fi
      printf '%s\n' "final_lineage=$lineage" "final_position=$position" >> "$BATON_OUTPUT"
    - postgres-fence
    - ${params.data}
    - ${params.mode}
    - ${params.bin}
    - ${params.user}
  probe:
    command:
      - sh
      - -uc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        data=$1 bin=$2 user=$3
        as "$bin/pg_ctl" status -D "$data" >/dev/null
        case $? in
          3) [ -f "$data/standby.signal" ] ;;
          0) exit 1 ;;
          *) exit 2 ;;
        esac
      - postgres-fence
      - ${params.data}
      - ${params.bin}
      - ${params.user}
  ready:
    command:
      - sh
      - -euc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        user=$3
        "$1/pg_ctl" --version
        [ ! -d "$2" ] || as test -O "$2" || { echo "$2 does not belong to the user $(as id -un)" >&2; exit 1; }
        [ -f "$2/PG_VERSION" ] || { echo "$2 is no data directory" >&2; exit 1; }
      - postgres-fence
      - ${params.bin}
      - ${params.data}
      - ${params.user}
  timeout: 1m
  estimate: 1s
