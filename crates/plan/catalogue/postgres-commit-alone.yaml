# Lets a PostgreSQL primary commit although its synchronous standbys are gone. It moves `synchronous_standby_names` to the setting
# `baton.synchronous_standby_names`, from where `postgres-rebuild` restores it. If enough standbys are connected, nothing changes.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      the server shows the setting. Unless the role is a superuser, the step is checked in part.
# Undo:       none.
# Traps:      until the rebuild, each commit exists on one server only.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-commit-alone
  description: Lets a PostgreSQL primary commit without its synchronous standby.
spec:
  params:
    host: {type: string, description: "The name or address of the primary."}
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
      - !include postgres-commit-alone.sh
      - postgres-commit-alone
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
        - !include postgres-commit-alone.ready.sh
        - postgres-commit-alone
        - ${params.bin}
        - ${params.owner}
        - ${params.user}
        - ${params.tls}
        - ${params.host}
        - ${params.port}
      secrets: {PGPASSWORD: "${params.password}"}
  strict: true
  timeout: 1m
  estimate: 1s
