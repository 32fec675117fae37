# Looks at a PostgreSQL pair before its primary is stopped. Run it on the standby's host, and in a graceful run then on the primary's.
#
# It refuses if the agent cannot operate the server, the standby's limits are too low, commits would wait for several standbys, or
# logical slots would be lost. On the primary's host, it also makes a checkpoint, and waits until the standby has replayed it.
# An ungraceful run refuses only a standby that a promotion would shut down, and prints the rest as warnings.
#
# Idempotent: yes.
# Probe:      none is needed.
# Ready:      the same checks, without the checkpoint. A primary that does not answer is left out. With `has-keeper`, no
#             subscription is enabled, because closed ports do not stop it. A drill checks that too.
# Undo:       none is needed.
# Traps:      a logical consumer that does not keep up is disconnected, because the stop would wait for it.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-prepare
  description: Checks that a PostgreSQL primary can move to its standby.
spec:
  params:
    host: {type: string, description: "The name or address of the standby."}
    port: {type: string, default: "5432", description: "Its port."}
    primary-host: {type: string, description: "The name or address of the primary."}
    primary-port: {type: string, default: "5432", description: "Its port."}
    data: {type: string, pattern: "/.+", description: "The data directory on the agent's host."}
    lose-slots: {type: boolean, default: "false", description: "Whether logical slots and unlogged tables that the standby lacks may be lost."}
    has-keeper: {type: boolean, default: "false", description: "Whether the server's unit must check for a keeper before it starts."}
    user: {type: string, default: postgres, description: "A superuser that may connect for replication."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority, or `host` for Debian's list of authorities."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where the programs of PostgreSQL are."}
    owner: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  idempotent: true
  command:
    run:
      - sh
      - -euc
      - &script !include postgres-prepare.sh
      - postgres-prepare
      - ${params.bin}
      - ${params.owner}
      - ${params.user}
      - ${params.tls}
      - ${params.host}
      - ${params.port}
      - ${params.primary-host}
      - ${params.primary-port}
      - ${params.data}
      - ${params.lose-slots}
      - ${run.mode}
      - ${params.has-keeper}
    secrets: {PGPASSWORD: "${params.password}"}
  ready:
    command:
      run:
        - sh
        - -euc
        - *script
        - postgres-prepare
        - ${params.bin}
        - ${params.owner}
        - ${params.user}
        - ${params.tls}
        - ${params.host}
        - ${params.port}
        - ${params.primary-host}
        - ${params.primary-port}
        - ${params.data}
        - ${params.lose-slots}
        - ready
        - ${params.has-keeper}
      secrets: {PGPASSWORD: "${params.password}"}
  timeout: 30m
  estimate: 1s
  undo: {noop: {}}
