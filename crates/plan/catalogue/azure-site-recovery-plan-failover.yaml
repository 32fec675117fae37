# Fails all machines of an Azure Site Recovery plan over, and waits until that plan and its scripts have finished. The step
# checks the state first, and sends its request once.
#
# Idempotent: no.
# Probe:      all machines are active at `location`. It never says no, because a request can be accepted long before it shows.
#             If the step is in doubt, check the vault's jobs in Azure.
# Ready:      the recovery plan exists, and a role of the agent allows the failover. Deny assignments are not checked. If Azure
#             does not list the roles' rights, the step is checked in part.
# Undo:       none. To go back, reprotect the machines and fail back.
# Traps:      the failover is not committed. A manual action waits for a person in Azure's portal.
#             Exit 75: nothing happened. Azure refused, or some machines have moved already: move the others with
#             `azure-site-recovery-failover`.
#             A planned failover loses nothing, but needs both sides.
#             `providers` is `A2A` for machines in Azure, `InMageRcm` for VMware, and `HyperVReplicaAzure` for Hyper-V.
# Tested:     with a stub of `az` that follows Azure's API specification; not with Azure. Includes kills before and after the
#             request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: azure-site-recovery-plan-failover
  description: Fails a whole recovery plan of Azure Site Recovery over, once.
spec:
  params:
    plan: {type: string, pattern: "/[Ss]ubscriptions/[^'?]+", description: "The id of the recovery plan."}
    direction: {type: string, enum: [PrimaryToRecovery, RecoveryToPrimary], default: PrimaryToRecovery, description: "The direction."}
    location: {type: string, enum: [Primary, Recovery], default: Recovery, description: "Where its machines are active afterwards."}
    kind: {type: string, enum: [unplanned, planned], default: unplanned, description: "`planned` brings over the last changes first, so both sides must answer."}
    shutdown: {type: boolean, default: "false", description: "Whether an unplanned failover tries to shut the machines down first."}
    providers: {type: string, pattern: "[A-Za-z0-9]+(,[A-Za-z0-9]+)*", default: A2A, description: "The `instanceType` of each replication provider, with commas."}
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script |
      for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
      plan=$1 location=$2 kind=$3 direction=$4 shutdown=$5 providers=$6 poll=$7 api=api-version=2025-01-01
      # The plan's newest job and its status.
      job() {
        az rest --method get --url "$plan?$api" --output tsv \
          --query "properties.join(' ', [currentScenario.jobId || 'None', currentScenarioStatus || 'None'])"
      }
      where() {
        places=$(az rest --method get --output tsv --query 'value[].properties.activeLocation' --url \
          "$${plan%/replicationRecoveryPlans/*}/replicationProtectedItems?\$filter=RecoveryPlanName%20eq%20'$${plan##*/}'&$api") || return 1
        case $(printf '%s\n' "$places" | sort -u | tr '\n' ' ') in "$location ") echo there ;; *"$location "*) echo partly ;; *) echo elsewhere ;; esac
      }
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      job_error() { az rest --method get --url "$1?$api" --output tsv --query 'properties.errors[].serviceErrorDetails.message'; }
      ended() { case $${found#* } in None | Succeeded | Completed* | Failed | Cancelled) ;; *) return 1 ;; esac; }
      send() {
        wanted="\"failoverDirection\": \"$direction\", \"providerSpecificDetails\": [$(
          printf '%s\n' "$providers" | tr , '\n' | sed 's/.*/{"instanceType": "&"}/' | paste -sd, -)]"
        case $kind$shutdown in
          unplannedtrue) wanted="$wanted, \"sourceSiteOperations\": \"Required\"" ;;
          unplanned*) wanted="$wanted, \"sourceSiteOperations\": \"NotRequired\"" ;;
        esac
        asked=yes
        said=$(az rest --method post --url "$plan/$${kind}Failover?$api" --body "{\"properties\": {$wanted}}" 2>&1) || {
          echo "$said" >&2
          # Azure's refusals: the status in words, and the reason as JSON.
          refused=$(printf '%s\n' "$said" | grep '^ERROR: [A-Za-z -]*({') || refused=''
          case $refused in '' | *'Server Error('* | *'Unavailable('* | *'Gateway'*'('*) ;; *) exit 75 ;; esac
        }
      }
      if [ "$0" = probe ]; then
        found=$(job) && ended || exit 2
        case $(where) in there) exit 0 ;; *) exit 2 ;; esac
      fi
      asked='' before='' left=60
      while :; do
        # What fails before the request changed nothing. After it only the state tells what happened.
        found=$(job) || [ -n "$asked" ] || exit 75
        if [ -n "$found" ] && ended; then
          now=$(where) || [ -n "$asked" ] || exit 75
          case $now$asked in
            there*) break ;;
            elsewhere) before=$found; send ;;
            partly) echo "some machines of the plan are active at $location already, others are not" >&2; exit 75 ;;
            elsewhere?* | partly?*)
              # The new job may not be shown yet.
              [ "$found" = "$before" ] ||
                end_in failure "Azure's job has ended, and not all machines are active at $location: $${found#* } $(job_error "$${found% *}")"
              left=$((left - 1))
              [ "$left" != 0 ] || end_in doubt "Azure shows no job for the request, and nothing has changed" ;;
          esac
        fi
        sleep "$poll"
      done
    - failover
    - ${params.plan}
    - ${params.location}
    - ${params.kind}
    - ${params.direction}
    - ${params.shutdown}
    - ${params.providers}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.plan}", "${params.location}", "", "", "", "", ""]
    timeout: 1m
  ready:
    command:
      - sh
      - -feuc
      - |
        for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
        action=Microsoft.RecoveryServices/vaults/replicationRecoveryPlans/$2Failover/action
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
      - azure-site-recovery-plan-failover
      - ${params.plan}
      - ${params.kind}
  timeout: 4h
  estimate: 30m
