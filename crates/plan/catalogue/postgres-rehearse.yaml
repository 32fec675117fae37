# Rehearses a promotion: copies a PostgreSQL standby to the agent's host, promotes the copy, writes to it, and removes it. The copy has
# settings of its own, so it listens on no address, archives nothing and follows nobody.
#
# Idempotent: yes. Each attempt has a directory of its own.
# Probe:      none is needed.
# Ready:      the standby accepts the role for replication, and `scratch` can be written.
# Undo:       none is needed.
# Traps:      `scratch` needs room for the whole database. If the host dies, a directory `baton-copy.*` stays there.
# Tested:     against PostgreSQL 15 and 18.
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
      - !include postgres-rehearse.sh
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
        - !include postgres-rehearse.ready.sh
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
