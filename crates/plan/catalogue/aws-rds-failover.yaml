# Fails an Amazon RDS database over, and waits until it has moved: a Multi-AZ instance to its standby, an Aurora cluster to
# another instance, or an Aurora global database to another region. The step checks the state first, and sends its request once.
#
# Idempotent: no: a second failover of an instance brings it back to where it was.
# Probe:      the database is at `to`. It never says no, because a request can be accepted long before it shows. If the step is
#             in doubt, check the database's events in AWS.
# Ready:      the database or one of its standbys is at `to`, and IAM's simulator allows the failover. If the role lacks
#             `iam:SimulatePrincipalPolicy`, or the right depends on a condition, the step is checked in part.
# Undo:       none: another failover is the way back.
# Traps:      `global-failover` loses writes that were not replicated. `global-switchover` loses nothing, but needs both
#             regions.
#             AWS shows an instance's old zone for minutes. So the step first waits if the instance has failed over in the last
#             10 minutes, and is in doubt if the zone has not changed after 180 polls.
#             Exit 75: AWS refused the request, and nothing happened.
#             The agent needs `rds:Describe…` and the right for the failover, such as `rds:RebootDBInstance`.
# Tested:     clusters with aws 1.45 against moto 5.2. Other kinds, kills, late failures and rights with a stub of `aws`; not
#             with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: aws-rds-failover
  description: Fails an Amazon RDS instance, an Aurora cluster or an Aurora global database over, once.
spec:
  params:
    region: {type: string, pattern: "[a-z0-9-]+", description: "The AWS region. Of a global database, that of `to` for a failover and the one that it leaves for a switchover."}
    kind: {type: string, enum: [instance, cluster, global-failover, global-switchover], description: "What it is, and how a global database moves."}
    database: {type: string, pattern: "[a-z][a-z0-9-]*", description: "The identifier of the instance, cluster or global database."}
    to: {type: string, pattern: "[a-z][a-z0-9:-]*", description: "Where it is afterwards: an instance's availability zone; the instance that writes for a cluster; the ARN of the cluster that writes for a global database."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script !include aws-rds-failover.sh
    - failover
    - ${params.region}
    - ${params.kind}
    - ${params.database}
    - ${params.to}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.region}", "${params.kind}", "${params.database}", "${params.to}", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - !include aws-rds-failover.ready.sh
      - aws-rds-failover
      - ${params.region}
      - ${params.kind}
      - ${params.database}
      - ${params.to}
  timeout: 1h
  estimate: 2m
