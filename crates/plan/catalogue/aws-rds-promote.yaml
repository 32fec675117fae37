# Promotes an Amazon RDS read replica to an independent database, and waits until it takes writes. The step checks the state
# first, and sends its request once.
#
# Idempotent: no. AWS refuses to promote a database that is not a replica.
# Probe:      the database is not a replica, and is not being changed. It never says no, because a request can be accepted long
#             before it shows. If the step is in doubt, check the database's events in AWS.
# Ready:      the database exists, and IAM's simulator allows the promotion. If the role lacks `iam:SimulatePrincipalPolicy`, or
#             the right depends on a condition, the step is checked in part.
# Undo:       none: the way back is a new replica.
# Traps:      the old primary keeps taking writes: isolate it first. Writes that it has not sent are lost.
#             A database that never was a replica counts as promoted. The restart takes minutes.
#             Exit 75: AWS refused the request, and nothing happened.
#             For an Aurora global database, use `aws-rds-failover`.
#             The agent needs `rds:Describe…`, and `rds:PromoteReadReplica` or `rds:PromoteReadReplicaDBCluster`.
# Tested:     clusters with aws 1.45 against moto 5.2. Other kinds, kills, late failures and rights with a stub of `aws`; not
#             with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: aws-rds-promote
  description: Promotes a read replica of Amazon RDS, once.
spec:
  params:
    region: {type: string, pattern: "[a-z0-9-]+", description: "The replica's AWS region."}
    kind: {type: string, enum: [instance, cluster], default: instance, description: "Whether the replica is an instance or a cluster."}
    database: {type: string, pattern: "[a-z][a-z0-9-]*", description: "The replica's identifier."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script !include aws-rds-promote.sh
    - promote
    - ${params.region}
    - ${params.kind}
    - ${params.database}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.region}", "${params.kind}", "${params.database}", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - !include aws-rds-promote.ready.sh
      - aws-rds-promote
      - ${params.region}
      - ${params.kind}
      - ${params.database}
  timeout: 1h
  estimate: 5m
