# Fails a highly available Google Cloud SQL instance over to its other zone, and waits until it has moved. The step checks the
# state first, and sends its request once.
#
# Idempotent: no: a second failover brings the instance back to where it was.
# Probe:      the instance serves from the zone `to`. It never says no, because a request can be accepted long before it shows.
#             If the step is in doubt, check `gcloud sql operations list`.
# Ready:      the instance has the zone `to`, and the agent has `cloudsql.instances.failover` in the project. A role that a condition
#             limits to the instance is not seen: write your own `ready` then. Without the Resource Manager API, the step is
#             checked in part.
# Undo:       none: another failover is the way back.
# Traps:      existing connections break. If Google has moved the instance already, the step does nothing.
#             Exit 75: Google refused, for example during another operation, and nothing happened.
#             The agent's host needs `gcloud`, logged in with `cloudsql.instances.get` and `cloudsql.instances.failover`. It
#             also needs `curl`, because gcloud would repeat a request whose answer is lost.
# Tested:     with stubs of `gcloud` and `curl` that follow the API's description; not with Google Cloud. Includes kills before
#             and after the request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: google-sql-failover
  description: Fails a Google Cloud SQL instance over to its other zone, once.
spec:
  params:
    project: {type: string, pattern: "[a-z0-9.:-]+", description: "The Google Cloud project."}
    instance: {type: string, pattern: "[a-z][a-z0-9-]*", description: "The instance."}
    to: {type: string, pattern: "[a-z0-9-]+", description: "The zone that it serves from afterwards, such as `europe-west1-c`."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script !include google-sql-failover.sh
    - failover
    - ${params.project}
    - ${params.instance}
    - ${params.to}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.project}", "${params.instance}", "${params.to}", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - !include google-sql-failover.ready.sh
      - google-sql-failover
      - ${params.project}
      - ${params.instance}
      - ${params.to}
  timeout: 30m
  estimate: 2m
