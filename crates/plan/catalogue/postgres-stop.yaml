# Stops a PostgreSQL primary on its own host, and creates `standby.signal`. Unlike `postgres-fence`, it can be undone. A
# graceful run waits for a clean stop. An ungraceful run aborts the server after ten seconds and, if the step is `optional`,
# does not wait for an agent that is gone.
#
# Idempotent: yes. An attempt on a host that dies does not hold the failover up.
# Probe:      none. Another attempt reports the position.
# Ready:      pg_ctl is installed, and the agent can act as the owner of the data directory.
# Undo:       deletes `standby.signal`, and starts the server with its earlier options if this run stopped it.
# Traps:      the undo does not check whether the standby was promoted. To prevent two primaries, give the promotion
#             `activates`, or add a step like `point-of-no-return` of the pattern `postgres-failover`.
#             After the undo, the server runs outside of its systemd unit.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-stop
  description: Stops a PostgreSQL primary for a promotion, and reports its final position.
spec:
  params:
    data: {type: string, pattern: "/.+", description: "The data directory."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where pg_ctl is."}
    owner: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  outputs:
    final: Where the last record of its log begins. Empty unless the server has stopped cleanly as a primary.
    final_lineage: The lineage of the primary that has stopped. It tells a dataset that its home takes no more writes.
    final_position: A standby with this position has every commit. Empty unless the server has stopped cleanly.
  idempotent: true
  command:
    - sh
    - -euc
    - |
      for value; do case $value in *[\"\'\`\$[:cntrl:]]*) echo "$value has a character that is special to pg_ctl" >&2; exit 75 ;; esac; done
      as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$owner" --regid="$owner" --init-groups -- "$@"; else "$@"; fi; }
      data=$1 bin=$2 owner=$3 mode=$4
      runs() { status=0; as "$bin/pg_ctl" status -D "$data" >/dev/null || status=$?; [ "$status" != 3 ]; }
      control() { as env LC_ALL=C "$bin/pg_controldata" "$data" | sed -n "s/^$1: *//p"; }
      [ -f "$data/PG_VERSION" ] || { echo "$data is no data directory" >&2; exit 75; }
      # What the undo has to restore.
      [ -f "$data/standby.signal" ] || {
        if runs; then was=running; else was=down; fi
        echo "$BATON_RUN $was" | as tee "$data/baton.stopped-by" >/dev/null
      }
      # A target of an earlier restore would promote the server at its next start. The last line of several counts.
      ! grep -Eq "^recovery_target(_lsn|_name|_time|_xid)? *= *'[^']" "$data/postgresql.auto.conf" ||
        printf "\nrecovery_target%s = ''" '' _lsn _name _time _xid | as tee -a "$data/postgresql.auto.conf" >/dev/null
      as touch "$data/standby.signal"
      if [ "$mode" = graceful ]; then patience=86400; else patience=10; fi
      ! runs || as "$bin/pg_ctl" stop -m fast -w -t "$patience" -D "$data" || ! runs || as "$bin/pg_ctl" stop -m immediate -w -D "$data"
      state=$(control 'Database cluster state') final= position= lineage=
      case $state in "shut down" | "shutting down" | "in production") lineage=$(control 'Database system identifier')/$(control "Latest checkpoint's TimeLineID") ;; esac
      if [ "$state" = "shut down" ]; then
        final=$(control 'Latest checkpoint location')
        position=$((0x$${final%/*} * 4294967296 + 0x$${final#*/}))
      fi
      printf '%s\n' "final=$final" "final_lineage=$lineage" "final_position=$position" >> "$BATON_OUTPUT"
    - postgres-stop
    - ${params.data}
    - ${params.bin}
    - ${params.owner}
    - ${run.mode}
  noEffect: [75]
  ready:
    command:
      - sh
      - -euc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$owner" --regid="$owner" --init-groups -- "$@"; else "$@"; fi; }
        owner=$3
        "$1/pg_ctl" --version
        [ ! -d "$2" ] || as test -O "$2" || { echo "$2 does not belong to the user $(as id -un)" >&2; exit 1; }
        [ -f "$2/PG_VERSION" ] || { echo "$2 is no data directory" >&2; exit 1; }
      - postgres-stop
      - ${params.bin}
      - ${params.data}
      - ${params.owner}
  timeout: 1h
  estimate: 1s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$owner" --regid="$owner" --init-groups -- "$@"; else "$@"; fi; }
        data=$1 bin=$2 owner=$3
        runs() { as "$bin/pg_ctl" status -D "$data" >/dev/null; }
        case $(cat "$data/baton.stopped-by" 2>/dev/null) in
          "$BATON_RUN running")
            # It may still be stopping, or somebody has started it, as a standby.
            ! runs || [ ! -f "$data/standby.signal" ] || as "$bin/pg_ctl" stop -m fast -w -t 3000 -D "$data" || ! runs
            rm -f "$data/standby.signal"
            options=$(sed 's/^[^"]*//; s/"-D" "[^"]*"//g' "$data/postmaster.opts")
            runs || as "$bin/pg_ctl" start -w -t 3000 -D "$data" -l "$data/startup.log" -o "$options" ;;
          "$BATON_RUN down") rm -f "$data/standby.signal" ;;
          *) echo "this run did not stop a primary"; exit 0 ;;
        esac
        rm -f "$data/baton.stopped-by"
      - postgres-stop
      - ${params.data}
      - ${params.bin}
      - ${params.owner}
    timeout: 1h
