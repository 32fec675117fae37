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
    - &script |
      for value; do case $value in *[!A-Za-z0-9.:-]*) echo "$value has a character that is special to a URL" >&2; exit 75 ;; esac; done
      project=$1 instance=$2 kind=$3 poll=$4
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      sql() { gcloud sql "$@" --project "$project" --quiet; }
      what() {
        under_way=$(sql operations list --instance "$instance" --limit 10 --format 'csv[no-heading](operationType,status)') || return 1
        case $under_way in
          *PROMOTE_REPLICA,PENDING* | *PROMOTE_REPLICA,RUNNING* | *SWITCHOVER,PENDING* | *SWITCHOVER,RUNNING*) echo changing; return ;;
        esac
        sql instances describe "$instance" --format 'value(instanceType)'
      }
      newest() {
        all=$(sql operations list --instance "$instance" --limit 10 --format 'csv[no-heading](operationType,status,name,error.errors[0].message)') || return 1
        printf '%s\n' "$all" | grep -Em1 '^(PROMOTE_REPLICA|SWITCHOVER),' || :
      }
      send() {
        earlier=$(newest) || exit 75
        case $kind in promote) request=promoteReplica ;; failover) request=promoteReplica?failover=true ;; *) request=switchover ;; esac
        token=$(gcloud auth print-access-token --quiet) || exit 75
        api=$(gcloud config get api_endpoint_overrides/sql --quiet 2>/dev/null) || api=''
        asked=yes
        said=$(printf 'header = "Authorization: Bearer %s"\n' "$token" | curl -sS --config - -w ' HTTP %{http_code}' \
          -X POST -d '' \
          "$${api:-https://sqladmin.googleapis.com/}sql/v1beta4/projects/$project/instances/$instance/$request") || :
        case $said in *' HTTP 2'??) ;; *' HTTP 4'??) echo "$said" >&2; exit 75 ;; *) echo "no clear answer: $said" >&2 ;; esac
      }
      if [ "$0" = probe ]; then
        case $(what) in CLOUD_SQL_INSTANCE) exit 0 ;; *) exit 2 ;; esac
      fi
      asked='' left=60
      while :; do
        # What fails before the request changed nothing. After it only the state tells what happened.
        now=$(what) || [ -n "$asked" ] || exit 75
        case $now$asked in
          CLOUD_SQL_INSTANCE*) break ;;
          READ_REPLICA_INSTANCE) send ;;
          READ_REPLICA_INSTANCE?*)
            # Google ends an operation with DONE, also if it has failed.
            operation=$(newest) || operation=''
            case $operation in "$earlier") ;; *,DONE,*,?*) end_in failure "Google's operation has failed: $operation" ;; esac
            left=$((left - 1))
            [ "$left" != 0 ] || end_in doubt "Google shows no operation under way, and nothing has changed" ;;
        esac
        sleep "$poll"
      done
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
      - |
        for value; do case $value in *[!A-Za-z0-9.:-]*) echo "$value has a character that is special to a URL" >&2; exit 75 ;; esac; done
        right=cloudsql.instances.promoteReplica
        gcloud sql instances describe "$2" --project "$1" --quiet --format 'value(name)'
        [ "$3" != switchover ] || { echo baton_checked=part >>"$BATON_OUTPUT"; exit; }
        token=$(gcloud auth print-access-token --quiet)
        api=$(gcloud config get api_endpoint_overrides/cloudresourcemanager --quiet 2>/dev/null) || api=''
        granted=$(printf 'Authorization: Bearer %s\n' "$token" | curl -fsS -m 10 -H @- -H 'Content-Type: application/json' \
          -d "{\"permissions\": [\"$right\"]}" "$${api:-https://cloudresourcemanager.googleapis.com/}v1/projects/$1:testIamPermissions") ||
          { echo baton_checked=part >>"$BATON_OUTPUT"; exit; }
        case $granted in *"\"$right\""*) ;; *) echo "the agent lacks $right in the project $1" >&2; exit 1 ;; esac
      - google-sql-promote
      - ${params.project}
      - ${params.instance}
      - ${params.kind}
  timeout: 1h
  estimate: 5m
