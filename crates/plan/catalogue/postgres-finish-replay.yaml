# Waits until a PostgreSQL standby has replayed what it has received. If queries block the replay, it ends the open transactions
# there, because a promotion would wait for them. Run it after the fence.
#
# Idempotent: yes.
# Probe:      none is needed.
# Ready:      the server shows its sessions. Unless it replays and the role is a superuser, the step is checked in part.
# Undo:       none is needed.
# Traps:      it also succeeds if the replay is paused, or stands still for another reason.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-finish-replay
  description: Ends the queries that would hold up the promotion of a PostgreSQL standby.
spec:
  params:
    host: {type: string, description: "The name or address of the standby."}
    port: {type: string, default: "5432", description: "Its port."}
    user: {type: string, default: postgres, description: "A superuser."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for Debian's list of authorities."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where the programs of PostgreSQL are."}
    owner: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  idempotent: true
  command:
    run:
      - sh
      - -euc
      - !include postgres-finish-replay.sh
      - postgres-finish-replay
      - ${params.bin}
      - ${params.owner}
      - ${params.user}
      - ${params.tls}
      - ${params.host}
      - ${params.port}
    secrets: {PGPASSWORD: "${params.password}"}
  ready:
    command:
      run:
        - sh
        - -euc
        - !include postgres-finish-replay.ready.sh
        - postgres-finish-replay
        - ${params.bin}
        - ${params.owner}
        - ${params.user}
        - ${params.tls}
        - ${params.host}
        - ${params.port}
      secrets: {PGPASSWORD: "${params.password}"}
  timeout: 10m
  estimate: 1s
  undo: {noop: {}}
