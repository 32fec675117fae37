# Changes a record of Amazon Route 53, or the weights of weighted records, only if they are what is expected, and waits until all name
# servers of Route 53 have the change.
#
#     - name: a-tenth
#       region: ${params.to}
#       uses: route53-change
#       with: {zone: Z0123456789ABC, name: shop.example.com, from: "east=100,west=0", to: "east=90,west=10"}
#
# Idempotent: no. It changes the records only if they are still `from`, so it never overwrites someone else's change.
# Probe:      yes if the records are `to`, and no if they are `from`. With any other records, the step is in doubt. The name
#             servers may lag behind: `dns-verify` asks one of them.
# Ready:      the record is `from` or `to`, and IAM's simulator allows the change. The step is checked in part if only weights
#             differ, if the role lacks `iam:SimulatePrincipalPolicy`, or if the right depends on a condition.
# Undo:       changes `to` back to `from`.
# Traps:      resolvers keep the old records until their TTL ends: lower it early. Weights also work for aliases; the value of an alias cannot be
#             changed here. The role needs `route53:ListResourceRecordSets`, `route53:ChangeResourceRecordSets` and `route53:GetChange`.
#             Changes need AWS's region us-east-1. If that is down, they fail, or wait for up to an hour with accelerated recovery.
# Tested:     with aws 1.45 against moto 5.2. Kills and rights with a stub of `aws`; not with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: route53-change
  description: Changes a record or the weights of records of Amazon Route 53, only if they are what is expected.
spec:
  params:
    zone: {type: string, pattern: "[A-Z0-9]+", description: "The hosted zone's id."}
    name: {type: string, pattern: "[a-z0-9._-]+", description: "The whole name."}
    type: {type: string, enum: [A, AAAA, CNAME], default: A, description: "The records' type."}
    from: {type: string, pattern: "[A-Za-z0-9.:_-]+(,[A-Za-z0-9.:_-]+)*|[A-Za-z0-9._-]+=[0-9]{1,3}(,[A-Za-z0-9._-]+=[0-9]{1,3})*", description: "The values that the record has, with commas. For weighted records `SET=WEIGHT`, where SET is the record's set identifier."}
    to: {type: string, pattern: "[A-Za-z0-9.:_-]+(,[A-Za-z0-9.:_-]+)*|[A-Za-z0-9._-]+=[0-9]{1,3}(,[A-Za-z0-9._-]+=[0-9]{1,3})*", description: "The values or weights that it gets, in the same form."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script !include route53-change.sh
    - change
    - ${params.zone}
    - ${params.name}
    - ${params.type}
    - ${params.from}
    - ${params.to}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.zone}", "${params.name}", "${params.type}", "${params.from}", "${params.to}", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 2s, maxBackoff: 20s}
  ready:
    command:
      - sh
      - -euc
      - !include route53-change.ready.sh
      - route53-change
      - ${params.zone}
      - ${params.name}
      - ${params.type}
      - ${params.from}
      - ${params.to}
  timeout: 10m
  estimate: 1m
  undo:
    idempotent: false
    command: [sh, -euc, *script, change, "${params.zone}", "${params.name}", "${params.type}", "${params.to}", "${params.from}", "${params.poll}"]
    noEffect: [75]
    probe:
      command: [sh, -euc, *script, probe, "${params.zone}", "${params.name}", "${params.type}", "${params.to}", "${params.from}", ""]
      timeout: 1m
    retry: {attempts: 5, backoff: 2s, maxBackoff: 20s}
    timeout: 10m
