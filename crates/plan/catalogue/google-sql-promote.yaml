# Makes a Google Cloud SQL replica the primary, and waits until that has finished. The step checks the state first, and sends
# its request once.
#
# Idempotent: no. Google refuses to promote an instance that is not a replica.
# Probe:      the instance is not a replica. It never says no, because a request can be accepted long before it shows. If the
#             step is in doubt, check `gcloud sql operations list`.
# Ready:      the instance exists, and the agent has `cloudsql.instances.promoteReplica` in the project. A role that a condition
#             limits to the instance is not seen: write your own `ready` then. Without the Resource Manager API, and for a
#             switchover, the step is checked in part.
# Undo:       none. To go back, switch over again or, after a promotion, create a new replica.
# Traps:      `promote` loses writes that were not replicated, and the old primary keeps taking writes: isolate it first.
#             `failover` loses them too. It needs a disaster recovery replica, and turns the old primary into a replica once
#             that is back.
#             `switchover` loses nothing, but needs both sides.
#             An instance that never was a replica counts as promoted. Exit 75: Google refused, and nothing happened.
#             The agent's host needs `gcloud`, logged in with `cloudsql.instances.promoteReplica`. It also needs `curl`, because
#             gcloud would repeat a request whose answer is lost.
# Tested:     with stubs of `gcloud` and `curl` that follow the API's description; not with Google Cloud. Includes kills before
#             and after the request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: google-sql-promote
  description: Promotes a replica of Google Cloud SQL or switches over to it, once.
spec:
  params:
    project: {type: string, pattern: "[a-z0-9.:-]+", description: "The Google Cloud project."}
    instance: {type: string, pattern: "[a-z][a-z0-9-]*", description: "The replica."}
    kind: {type: string, enum: [promote, failover, switchover], default: promote, description: "What becomes of the old primary: it stays as it is, becomes a replica once it is back, or changes places at once."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script !include google-sql-promote.sh
    - promote
    - ${params.project}
    - ${params.instance}
    - ${params.kind}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.project}", "${params.instance}", "", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - !include google-sql-promote.ready.sh
      - google-sql-promote
      - ${params.project}
      - ${params.instance}
      - ${params.kind}
  timeout: 1h
  estimate: 5m
