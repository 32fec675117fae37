# Rehearses a promotion: copies a PostgreSQL standby to the agent's host, promotes the copy, writes to it, and removes it. The copy has
# settings of its own, so it listens on no address, archives nothing and follows nobody.
#
# Idempotent: yes. Each attempt has a directory of its own.
# Probe:      none is needed.
# Ready:      the standby accepts the role for replication, and `scratch` can be written.
# Undo:       none is needed.
# Traps:      `scratch` needs room for the whole database. If the host dies, a directory `baton-copy.*` stays there. Tablespaces are not supported.
# Tested:     against PostgreSQL 15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-rehearse
  description: Promotes a throwaway copy of a PostgreSQL standby, and writes to it.
spec:
  params:
    host: {type: string, description: "The name or address of the standby."}
    port: {type: string, default: "5432", description: "Its port."}
    user: {type: string, default: postgres, description: "A superuser that may connect for replication."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for Debian's list of authorities."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where the programs of PostgreSQL are."}
    owner: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
    scratch: {type: string, pattern: "/.*", default: /var/tmp, description: "The directory in which the copy is made."}
  outputs:
    timeline: The timeline on which the copy took the write.
  idempotent: true
  command:
    run:
      - sh
      - -euc
      - |
        for value in "$1"; do case $value in *[\"\'\`\$[:cntrl:]]*) echo "$value has a character that is special to pg_ctl" >&2; exit 75 ;; esac; done
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$owner" --regid="$owner" --init-groups -- "$@"; else "$@"; fi; }
        bin=$2 owner=$3 user=$6 tls=$7
        cd /
        copy=$(as mktemp -d "$1/baton-copy.XXXXXX")
        trap 'as "$bin/pg_ctl" stop -m immediate -w -D "$copy" >/dev/null 2>&1 || true; as rm -rf "$copy"' EXIT
        trap 'exit 1' HUP INT TERM
        [ "$tls" != host ] || tls=/etc/ssl/certs/ca-certificates.crt
        as env $${tls:+PGSSLMODE=verify-full "PGSSLROOTCERT=$tls"} "$bin/pg_basebackup" -w -N -c fast -h "$4" -p "$5" -U "$user" -D "$copy"
        as rm -f "$copy"/*.conf
        as touch "$copy/standby.signal" "$copy/pg_ident.conf"
        echo "local all all trust" | as tee "$copy/pg_hba.conf" >/dev/null
        { printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$copy'" "port = 5432" "fsync = off" "max_logical_replication_workers = 0"
          # A standby needs at least the limits of its primary.
          as env LC_ALL=C "$bin/pg_controldata" "$copy" | sed -n 's/_xact/_transaction/; s/^\(max_[a-z_]*\) setting:/\1 =/p'
        } | as tee "$copy/postgresql.conf" >/dev/null
        as "$bin/pg_ctl" start -w -t 86400 -D "$copy" -l "$copy/startup.log" && as "$bin/pg_ctl" promote -w -t 86400 -D "$copy" ||
          { tail -n 5 "$copy/startup.log" >&2; exit 1; }
        as "$bin/psql" -XAtqw -v ON_ERROR_STOP=1 -h "$copy" -p 5432 -U "$user" -d postgres -c 'CREATE TABLE baton_rehearsal AS SELECT now()' \
          -c "SELECT 'timeline=' || ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int" >> "$BATON_OUTPUT"
      - postgres-rehearse
      - ${params.scratch}
      - ${params.bin}
      - ${params.owner}
      - ${params.host}
      - ${params.port}
      - ${params.user}
      - ${params.tls}
    secrets: {PGPASSWORD: "${params.password}"}
  ready:
    command:
      run:
        - sh
        - -euc
        - |
          as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$owner" --regid="$owner" --init-groups -- "$@"; else "$@"; fi; }
          owner=$3 tls=$7
          "$2/pg_basebackup" --version
          as test -w "$1" || { echo "the user $(as id -un) cannot write to $1" >&2; exit 1; }
          [ "$tls" != host ] || tls=/etc/ssl/certs/ca-certificates.crt
          as env $${tls:+PGSSLMODE=verify-full "PGSSLROOTCERT=$tls"} "$2/psql" -XAtqw -h "$4" -p "$5" -U "$6" -d replication=true -c IDENTIFY_SYSTEM
        - postgres-rehearse
        - ${params.scratch}
        - ${params.bin}
        - ${params.owner}
        - ${params.host}
        - ${params.port}
        - ${params.user}
        - ${params.tls}
      secrets: {PGPASSWORD: "${params.password}"}
  timeout: 12h
  estimate: 1m
  # It leaves nothing behind.
  undo: {noop: {}}
