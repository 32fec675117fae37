# Starts a test copy of a protected item of Azure Site Recovery in another network, and waits until it exists. The real machine
# and its replication are not touched.
#
# Idempotent: no. An item can have one test at a time. If one is running or done already, the step starts no other one.
# Probe:      the copy exists. It never says no, because a request can be accepted long before it shows. If the step is in
#             doubt, check the vault's jobs in Azure.
# Ready:      the item exists, and a role of the agent allows the failover. Deny assignments are not checked. If Azure does not
#             list the roles' rights, the step is checked in part.
# Undo:       removes the copy. After a drill, inspect the copy and then use `baton run undo`.
# Traps:      the copy behaves like the real machine, so choose a network that cannot reach production.
#             Until the copy is removed, it costs money and Azure refuses another test.
# Tested:     with a stub of `az` that follows Azure's API specification; not with Azure. Includes kills before and after the
#             request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: azure-site-recovery-test-failover
  description: Starts a copy of a protected item of Azure Site Recovery in a test network.
spec:
  params:
    item: {type: string, pattern: "/[Ss]ubscriptions/.+", description: "The id of the replication protected item."}
    network: {type: string, pattern: "/[Ss]ubscriptions/[^\"\\\\]+", description: "The id of the virtual network for the copy."}
    provider: {type: string, pattern: "[A-Za-z0-9]+", default: A2A, description: "The replication provider's `instanceType`."}
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two polls."}
  outputs:
    state: The state of the test.
  idempotent: false
  command:
    - sh
    - -euc
    - |
      for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
      api=api-version=2025-01-01 at=$1
      # State, scenario and job in one answer, so that they belong together. Without a job its id ends with `None`.
      ask() {
        az rest --method get --url "$at?$api" --output tsv --query \
          "properties.join(' ', [testFailoverState || 'None', currentScenario.scenarioName || 'None', currentScenario.jobId || 'None'])"
      }
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      job_error() { az rest --method get --url "$1?$api" --output tsv --query 'properties.errors[].serviceErrorDetails.message'; }
      wanted="\"failoverDirection\": \"PrimaryToRecovery\", \"networkType\": \"VmNetworkAsInput\", \"networkId\": \"$2\",
        \"providerSpecificDetails\": {\"instanceType\": \"$3\"}"
      send() {
        asked=yes before=$state
        said=$(az rest --method post --url "$at/testFailover?$api" --body "{\"properties\": {$wanted}}" 2>&1) || {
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
        state=$${found%% *}
        case $found in
          '') ;;
          "WaitingForCompletion "*) break ;;
          *None)
            [ -z "$job" ] || end_in failure "Azure's job has ended, and there is no copy: $state $(job_error "$job")"
            [ -n "$asked" ] || send
            # The job may not be shown yet, or may have ended between two questions.
            case $state in "$before") ;; *Failed) end_in failure "Azure's job has failed: $state" ;; esac
            left=$((left - 1))
            [ "$left" != 0 ] || end_in doubt "Azure shows no job for the request, and nothing has changed" ;;
          *" TestFailover "*) job=$${found##* } ;;
          *) [ -n "$asked" ] || { echo "Azure runs another job for this item: $${found#* }" >&2; exit 75; } ;;
        esac
        sleep "$4"
      done
      echo "state=$state" >>"$BATON_OUTPUT"
    - azure-site-recovery-test-failover
    - ${params.item}
    - ${params.network}
    - ${params.provider}
    - ${params.poll}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - |
        for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
        found=$(az rest --method get --url "$1?api-version=2025-01-01" --output tsv --query \
          "properties.join(' ', [testFailoverState || 'None', currentScenario.jobId || 'None'])") || exit 2
        case $found in "WaitingForCompletion "*) ;; *) exit 2 ;; esac
      - azure-site-recovery-test-failover
      - ${params.item}
    timeout: 1m
  ready:
    command:
      - sh
      - -feuc
      - |
        for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
        action=Microsoft.RecoveryServices/vaults/replicationFabrics/replicationProtectionContainers/replicationProtectedItems/testFailover/action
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
      - azure-site-recovery-test-failover
      - ${params.item}
  timeout: 2h
  estimate: 15m
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - |
        for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
        api=api-version=2025-01-01 at=$1 asked='' job=''
        # State, scenario and job in one answer, so that they belong together. Without a job its id ends with `None`.
        ask() {
          az rest --method get --url "$at?$api" --output tsv --query \
            "properties.join(' ', [testFailoverState || 'None', currentScenario.scenarioName || 'None', currentScenario.jobId || 'None'])"
        }
        while :; do
          found=$(ask) || found=''
          case $found in
            *" TestFailoverCleanup "*) job=there ;;
            "WaitingForCompletion "*)
              [ -z "$job" ] || { echo "Azure ended the removal, and the copy is still there" >&2; exit 1; }
              [ -n "$asked" ] || az rest --method post --url "$at/testFailoverCleanup?$api" \
                --body '{"properties": {"comments": "Removed by Baton"}}' >/dev/null
              asked=yes ;;
            *Failed\ *None) echo "Azure says $${found%% *}" >&2; exit 1 ;;
            *None) break ;;
          esac
          sleep "$2"
        done
      - azure-site-recovery-test-failover
      - ${params.item}
      - ${params.poll}
    timeout: 1h
