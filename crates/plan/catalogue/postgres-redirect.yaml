# Lets further standbys follow a new PostgreSQL primary. Each keeps its role and name, and its slot moves with it. It needs no agent
# on their hosts. A standby that does not stream within 30 seconds is pointed at the old primary again, and the step fails.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      each server is a standby of this database.
# Undo:       none.
# Traps:      it needs PostgreSQL 13 or later. A standby that has writes which the new primary lacks must be rebuilt.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-redirect
  description: Lets further standbys follow a new PostgreSQL primary.
spec:
  params:
    host: {type: string, description: "The name or address of the new primary."}
    port: {type: string, default: "5432", description: "Its port."}
    old-host: {type: string, description: "The name or address of the old primary, which may be gone."}
    old-port: {type: string, default: "5432", description: "Its port."}
    standbys: {type: list, pattern: '\S+', description: "The standbys, each `HOST:PORT`."}
    user: {type: string, default: postgres, description: "A superuser."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for Debian's list of authorities."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where the programs of PostgreSQL are."}
    owner: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  idempotent: true
  command:
    run:
      - sh
      - -fuc
      - &script !include postgres-redirect.sh
      - postgres-redirect
      - ${params.bin}
      - ${params.owner}
      - ${params.user}
      - ${params.tls}
      - ${params.host}
      - ${params.port}
      - ${params.old-host}
      - ${params.old-port}
      - ${params.standbys}
      - do
    secrets: {PGPASSWORD: "${params.password}"}
  ready:
    command:
      run:
        - sh
        - -fuc
        - *script
        - postgres-redirect
        - ${params.bin}
        - ${params.owner}
        - ${params.user}
        - ${params.tls}
        - ${params.host}
        - ${params.port}
        - ${params.old-host}
        - ${params.old-port}
        - ${params.standbys}
        - ready
      secrets: {PGPASSWORD: "${params.password}"}
  strict: true
  timeout: 10m
  estimate: 2s
