# Fails a protected item of Azure Site Recovery over, and waits until it has moved. If a failover is running or done already,
# the step starts no other one.
#
# Idempotent: no.
# Probe:      the item is active at `location`. It never says no, because a request can be accepted long before it shows. If the
#             step is in doubt, check the vault's jobs in Azure.
# Ready:      the item exists, and a role of the agent allows the failover. Deny assignments are not checked. If Azure does not
#             list the roles' rights, the step is checked in part.
# Undo:       none. To go back, reprotect the item and fail back.
# Traps:      the failover is not committed. Until you commit it, you can choose another recovery point.
#             Exit 75: nothing happened, for example because the item is not protected, or has a test failover to clean up.
#             A planned failover loses nothing, but needs both sides. Azure's documentation lists the providers that support it,
#             such as `HyperVReplicaAzure`.
#             Rehearse with `azure-site-recovery-test-failover`.
# Tested:     with a stub of `az` that follows Azure's API specification; not with Azure. Includes kills before and after the
#             request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: azure-site-recovery-failover
  description: Fails a protected item of Azure Site Recovery over, once.
spec:
  params:
    item: {type: string, pattern: "/[Ss]ubscriptions/.+", description: "The id of the replication protected item."}
    direction: {type: string, enum: [PrimaryToRecovery, RecoveryToPrimary], default: PrimaryToRecovery, description: "The direction."}
    location: {type: string, enum: [Primary, Recovery], default: Recovery, description: "Where it is active afterwards."}
    kind: {type: string, enum: [unplanned, planned], default: unplanned, description: "`planned` brings over the last changes first, so both sides must answer."}
    shutdown: {type: boolean, default: "false", description: "Whether an unplanned failover tries to shut the source down first."}
    provider: {type: string, pattern: "[A-Za-z0-9]*", default: "", description: "The replication provider's `instanceType`, where Azure wants it."}
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two polls."}
  outputs:
    state: The item's protection state afterwards.
  idempotent: false
  command:
    - sh
    - -euc
    - |
      for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
      api=api-version=2025-01-01 at=$1 kind=$5
      # Location, state, scenario and job in one answer, so that they belong together. Without a job its id ends with `None`.
      ask() {
        az rest --method get --url "$at?$api" --output tsv --query \
          "properties.join(' ', [activeLocation || '-', protectionState || '-', currentScenario.scenarioName || 'None', currentScenario.jobId || 'None'])"
      }
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      job_error() { az rest --method get --url "$1?$api" --output tsv --query 'properties.errors[].serviceErrorDetails.message'; }
      wanted="\"failoverDirection\": \"$2\""
      case $5 in unplanned)
        if [ "$6" = true ]; then source=Required; else source=NotRequired; fi
        wanted="$wanted, \"sourceSiteOperations\": \"$source\"" ;;
      esac
      [ -z "$7" ] || wanted="$wanted, \"providerSpecificDetails\": {\"instanceType\": \"$7\"}"
      send() {
        asked=yes before=$state
        said=$(az rest --method post --url "$at/$${kind}Failover?$api" --body "{\"properties\": {$wanted}}" 2>&1) || {
          echo "$said" >&2
          # Azure's refusals: the status in words, and the reason as JSON.
          refused=$(printf '%s\n' "$said" | grep '^ERROR: [A-Za-z -]*({') || refused=''
          case $refused in '' | *'Server Error('* | *'Unavailable('* | *'Gateway'*'('*) ;; *) exit 75 ;; esac
        }
      }
      asked='' job='' left=60
      while :; do
        # What fails before the request changed nothing. After it only the state tells what happened.
        found=$(ask) || [ -n "$asked$job" ] || exit 75
        state=$(printf %s "$found" | cut -d ' ' -f 2)
        case $found in
          '') ;;
          "$3 "*) break ;;
          *None)
            [ -z "$job" ] || end_in failure "Azure's job has ended, and the item is still active at $${found%% *}: $state $(job_error "$job")"
            [ -n "$asked" ] || send
            # The job may not be shown yet, or may have ended between two questions.
            case $state in "$before") ;; *Failed) end_in failure "Azure's job has failed: $state" ;; esac
            left=$((left - 1))
            [ "$left" != 0 ] || end_in doubt "Azure shows no job for the request, and nothing has changed" ;;
          *" TestFailover "*) [ -n "$asked" ] || { echo "the item has a test failover: clean that up first" >&2; exit 75; } ;;
          *"lannedFailover "*) job=$${found##* } ;;
        esac
        sleep "$4"
      done
      echo "state=$state" >>"$BATON_OUTPUT"
    - azure-site-recovery-failover
    - ${params.item}
    - ${params.direction}
    - ${params.location}
    - ${params.poll}
    - ${params.kind}
    - ${params.shutdown}
    - ${params.provider}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - |
        for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
        found=$(az rest --method get --url "$1?api-version=2025-01-01" --output tsv --query \
          "properties.join(' ', [activeLocation || '-', currentScenario.scenarioName || 'None', currentScenario.jobId || 'None'])") || exit 2
        case $found in "$2 "*) ;; *) exit 2 ;; esac
      - azure-site-recovery-failover
      - ${params.item}
      - ${params.location}
    timeout: 1m
  ready:
    command:
      - sh
      - -feuc
      - |
        for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
        action=Microsoft.RecoveryServices/vaults/replicationFabrics/replicationProtectionContainers/replicationProtectedItems/$2Failover/action
        az rest --method get --url "$1?api-version=2025-01-01" --output none
        roles=$(az rest --method get --url "$1/providers/Microsoft.Authorization/permissions?api-version=2022-04-01" --output tsv \
          --query "value[].join(';', [join(',', actions), join(',', notActions)])") || { echo baton_checked=part >>"$BATON_OUTPUT"; exit; }
        lower() { printf %s "$1" | tr A-Z, 'a-z '; }
        wanted=$(lower "$action")
        matches() { for pattern in $(lower "$1"); do case $wanted in $pattern) return 0 ;; esac; done; return 1; }
        for role in $roles; do
          if matches "$${role%;*}" && ! matches "$${role#*;}"; then exit 0; fi
        done
        echo "the agent lacks $action" >&2
        exit 1
      - azure-site-recovery-failover
      - ${params.item}
      - ${params.kind}
  timeout: 4h
  estimate: 15m
