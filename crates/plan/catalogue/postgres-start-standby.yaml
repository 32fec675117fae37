# Starts a PostgreSQL standby, and waits until it takes connections. It refuses a directory without `standby.signal`, so it
# never starts a second primary.
#
# Idempotent: yes. A server that runs goes on running.
# Probe:      a server runs on the directory, and has finished starting.
# Ready:      the agent can act as the owner of the directory. While that lacks `standby.signal`, the step is checked in part: an
#             earlier step usually restores it.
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
    - !include postgres-start-standby.sh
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
      - !include postgres-start-standby.probe.sh
      - postgres-start-standby
      - ${params.data}
      - ${params.bin}
      - ${params.user}
  ready:
    command:
      - sh
      - -euc
      - !include postgres-start-standby.ready.sh
      - postgres-start-standby
      - ${params.data}
      - ${params.bin}
      - ${params.user}
  timeout: 6m
  estimate: 5s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include postgres-start-standby.undo.sh
      - postgres-start-standby
      - ${params.data}
      - ${params.bin}
      - ${params.user}
    timeout: 2m
