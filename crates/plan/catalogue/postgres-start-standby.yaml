# Starts a PostgreSQL standby, and waits until it takes connections. It refuses a directory without `standby.signal`, so it
# never starts a second primary.
#
# Idempotent: yes. A server that runs goes on running.
# Probe:      a server runs on the directory.
# Ready:      pg_ctl is installed. The step is checked in part: earlier steps usually prepare the directory and the primary.
# Undo:       stops it, if this run started it.
# Traps:      the server runs outside of its systemd unit until the next boot, and logs to the file `log`.
# Tested:     against PostgreSQL 15 and 18, and with a cluster of Debian's `pg_createcluster`.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-start-standby
  description: Starts a PostgreSQL standby from a directory that is marked as one.
spec:
  params:
    data: {type: string, pattern: "/.+", description: "The data directory."}
    log: {type: string, default: "", description: "The server's log file; `startup.log` in the data directory without it."}
    settings: {type: string, pattern: "(/.+)?", default: "", description: "The server's `postgresql.conf`. Without it, the one in the data directory, or Debian's for that directory."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where pg_ctl is."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - |
      for value; do case $value in *[\"\'\`\$[:cntrl:]]*) echo "$value has a character that is special to pg_ctl" >&2; exit 75 ;; esac; done
      as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
      data=$1 log=$2 bin=$3 user=$4 settings=$5; [ -n "$log" ] || log=$data/startup.log
      [ -f "$data/standby.signal" ] || { echo "$data is not marked as a standby" >&2; exit 1; }
      # Debian keeps the settings of its clusters elsewhere.
      [ -n "$settings" ] || [ -f "$data/postgresql.conf" ] || settings=$(
        grep -lsF "data_directory = '$${data%/}'" "$${PG_CLUSTER_CONF_ROOT:-/etc/postgresql}"/*/*/postgresql.conf | head -n 1)
      as "$bin/pg_ctl" status -D "$data" >/dev/null || {
        echo "$BATON_RUN" | as tee "$data/baton.started-by" >/dev/null
        as "$bin/pg_ctl" start -w -t 300 -D "$data" -l "$log" -o "$${settings:+-c config_file='$settings'}"
      }
    - postgres-start-standby
    - ${params.data}
    - ${params.log}
    - ${params.bin}
    - ${params.user}
    - ${params.settings}
  probe:
    command:
      - sh
      - -uc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        data=$1 bin=$2 user=$3
        as "$bin/pg_ctl" status -D "$data" >/dev/null
        case $? in 0) ;; 3) exit 1 ;; *) exit 2 ;; esac
      - postgres-start-standby
      - ${params.data}
      - ${params.bin}
      - ${params.user}
  ready:
    command: ["${params.bin}/pg_ctl", --version]
  timeout: 6m
  estimate: 5s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        data=$1 bin=$2 user=$3
        [ "$(cat "$data/baton.started-by" 2>/dev/null)" = "$BATON_RUN" ] || { echo "this run did not start it"; exit 0; }
        status=0; as "$bin/pg_ctl" status -D "$data" >/dev/null || status=$?
        [ "$status" = 3 ] || as "$bin/pg_ctl" stop -m fast -w -D "$data"
        rm -f "$data/baton.started-by"
      - postgres-start-standby
      - ${params.data}
      - ${params.bin}
      - ${params.user}
    timeout: 2m
