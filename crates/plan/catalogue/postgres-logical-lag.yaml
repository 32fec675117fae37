# Measures a logical copy of a PostgreSQL database for a dataset: a subscription of PostgreSQL itself, or of pglogical. It also checks
# what logical replication does not copy: the slot, new tables, columns and sequences. It needs `psql`.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      it sees a conflict only if that stops the subscription. Set `pglogical.conflict_resolution = error`, or pglogical drops one
#             side of each conflict and only logs it. A sequence of the copy must be ahead of the home's, so advance it with a margin.
#             If both sides take writes, they need sequences that never meet: write `sequences: false`.
#             A slot that was dropped and created again looks healthy, although the writes in between are missing.
#             A subscriber forgets its position when the source stops. For a move without loss, use `postgres-stop-writes` instead.
#             The role must be able to read the sequences of both servers.
# Tested:     against PostgreSQL 15 and 18, and pglogical 2.4.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-logical-lag
  description: Measures a logical PostgreSQL copy, and compares its slot, schema and sequences with the source.
spec:
  params:
    host: {type: string, description: "The name or address of the subscriber, or the directory of its socket."}
    port: {type: string, default: "5432", description: "Its port."}
    source: {type: string, description: "The name or address of the publisher."}
    source-port: {type: string, default: "${params.port}", description: "Its port."}
    database: {type: string, description: "The database, on both servers."}
    subscription: {type: string, pattern: "[a-z0-9_]+", description: "The subscription."}
    extension: {type: string, enum: [none, pglogical], default: none, description: "The extension that replicates."}
    sequences: {type: boolean, default: "true", description: "Whether the sequences of the copy must be ahead of the source's."}
    user: {type: string, default: postgres, description: "The role, on both servers."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the authority of both servers."}
  outputs:
    position: Up to which byte of the source's log the copy has every commit.
    home_position: Where that log ends.
    home_lineage: The system identifier and the timeline of the source.
    behind_ms: The lag, or `unknown` if the copy makes no progress.
    confirmed: Whether the source has answered.
    problem: Why the copy could not take over.
    next: What to do about it.
  idempotent: true
  command:
    run:
      - sh
      - -euc
      - !include postgres-logical-lag.sh
      - postgres-logical-lag
      - ${params.host}
      - ${params.port}
      - ${params.source}
      - ${params.source-port}
      - ${params.database}
      - ${params.subscription}
      - ${params.extension}
      - ${params.sequences}
      - ${params.user}
      - ${params.tls}
    secrets: {PGPASSWORD: "${params.password}"}
  timeout: 30s
  estimate: 1s
  # It changes nothing that would stay.
  undo: {noop: {}}
