# Fails a highly available Google Cloud SQL instance over to its other zone, and waits until it has moved. The step checks the
# state first, and sends its request once.
#
# Idempotent: no: a second failover brings the instance back to where it was.
# Probe:      the instance serves from the zone `to`. It never says no, because a request can be accepted long before it shows.
#             If the step is in doubt, check `gcloud sql operations list`.
# Ready:      the instance exists, and the agent has `cloudsql.instances.failover` in the project. A role that a condition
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
    - &script |
      for value; do case $value in *[!A-Za-z0-9.:-]*) echo "$value has a character that is special to a URL" >&2; exit 75 ;; esac; done
      project=$1 instance=$2 to=$3 poll=$4
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      sql() { gcloud sql "$@" --project "$project" --quiet; }
      where() {
        zone=$(sql instances describe "$instance" --format 'value(gceZone)') || return 1
        [ "$zone" != "$to" ] || { echo there; return; }
        under_way=$(sql operations list --instance "$instance" --limit 10 --format 'csv[no-heading](operationType,status)') || return 1
        case $under_way in *FAILOVER,PENDING* | *FAILOVER,RUNNING*) echo moving ;; *) echo elsewhere ;; esac
      }
      newest() {
        all=$(sql operations list --instance "$instance" --limit 10 --format 'csv[no-heading](operationType,status,name,error.errors[0].message)') || return 1
        printf '%s\n' "$all" | grep -Em1 '^(FAILOVER),' || :
      }
      send() {
        earlier=$(newest) || exit 75
        other=$(sql instances describe "$instance" --format 'csv[no-heading](secondaryGceZone,settings.settingsVersion)') || exit 75
        [ "$${other%,*}" = "$to" ] || { echo "the other zone of $instance is $${other%,*}, not $to" >&2; exit 75; }
        token=$(gcloud auth print-access-token --quiet) || exit 75
        api=$(gcloud config get api_endpoint_overrides/sql --quiet 2>/dev/null) || api=''
        asked=yes
        said=$(printf 'header = "Authorization: Bearer %s"\n' "$token" | curl -sS --config - -w ' HTTP %{http_code}' \
          -H 'Content-Type: application/json' -d "{\"failoverContext\": {\"settingsVersion\": \"$${other#*,}\"}}" \
          "$${api:-https://sqladmin.googleapis.com/}sql/v1beta4/projects/$project/instances/$instance/failover") || :
        case $said in *' HTTP 2'??) ;; *' HTTP 4'??) echo "$said" >&2; exit 75 ;; *) echo "no clear answer: $said" >&2 ;; esac
      }
      if [ "$0" = probe ]; then
        case $(where) in there) exit 0 ;; *) exit 2 ;; esac
      fi
      asked='' left=60
      while :; do
        # What fails before the request changed nothing. After it only the state tells what happened.
        now=$(where) || [ -n "$asked" ] || exit 75
        case $now$asked in
          there*) break ;;
          elsewhere) send ;;
          elsewhere?*)
            # Google ends an operation with DONE, also if it has failed.
            operation=$(newest) || operation=''
            case $operation in "$earlier") ;; *,DONE,*,?*) end_in failure "Google's operation has failed: $operation" ;; esac
            left=$((left - 1))
            [ "$left" != 0 ] || end_in doubt "Google shows no operation under way, and nothing has changed" ;;
        esac
        sleep "$poll"
      done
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
      - |
        for value; do case $value in *[!A-Za-z0-9.:-]*) echo "$value has a character that is special to a URL" >&2; exit 75 ;; esac; done
        right=cloudsql.instances.failover
        gcloud sql instances describe "$2" --project "$1" --quiet --format 'value(name)'
        token=$(gcloud auth print-access-token --quiet)
        api=$(gcloud config get api_endpoint_overrides/cloudresourcemanager --quiet 2>/dev/null) || api=''
        granted=$(printf 'Authorization: Bearer %s\n' "$token" | curl -fsS -m 10 -H @- -H 'Content-Type: application/json' \
          -d "{\"permissions\": [\"$right\"]}" "$${api:-https://cloudresourcemanager.googleapis.com/}v1/projects/$1:testIamPermissions") ||
          { echo baton_checked=part >>"$BATON_OUTPUT"; exit; }
        case $granted in *"\"$right\""*) ;; *) echo "the agent lacks $right in the project $1" >&2; exit 1 ;; esac
      - google-sql-failover
      - ${params.project}
      - ${params.instance}
  timeout: 30m
  estimate: 2m
