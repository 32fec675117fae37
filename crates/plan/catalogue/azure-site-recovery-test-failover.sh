for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
api=api-version=2025-01-01 at=$1
# State, scenario and job in one answer, so that they belong together. Without a job its id ends with `None`.
ask() {
  az rest --method get --url "$at?$api" --output tsv --query \
    "properties.join(' ', [testFailoverState || 'None', currentScenario.scenarioName || 'None', currentScenario.jobId || 'None'])"
}
. ./prelude.sh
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
  state=${found%% *}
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
    *" TestFailover "*) job=${found##* } ;;
    *) [ -n "$asked" ] || { echo "Azure runs another job for this item: ${found#* }" >&2; exit 75; } ;;
  esac
  sleep "$4"
done
echo "state=$state" >>"$BATON_OUTPUT"
