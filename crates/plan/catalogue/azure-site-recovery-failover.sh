for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
api=api-version=2025-01-01 at=$1 kind=$5
# Location, state, scenario and job in one answer, so that they belong together. Without a job its id ends with `None`.
ask() {
  az rest --method get --url "$at?$api" --output tsv --query \
    "properties.join(' ', [activeLocation || '-', protectionState || '-', currentScenario.scenarioName || 'None', currentScenario.jobId || 'None'])"
}
. ./prelude.sh
wanted="\"failoverDirection\": \"$2\""
case $5 in unplanned)
  if [ "$6" = true ]; then source=Required; else source=NotRequired; fi
  wanted="$wanted, \"sourceSiteOperations\": \"$source\"" ;;
esac
[ -z "$7" ] || wanted="$wanted, \"providerSpecificDetails\": {\"instanceType\": \"$7\"}"
send() {
  asked=yes before=$state
  said=$(az rest --method post --url "$at/${kind}Failover?$api" --body "{\"properties\": {$wanted}}" 2>&1) || {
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
      [ -z "$job" ] || end_in failure "Azure's job has ended, and the item is still active at ${found%% *}: $state $(job_error "$job")"
      [ -n "$asked" ] || send
      # The job may not be shown yet, or may have ended between two questions.
      case $state in "$before") ;; *Failed) end_in failure "Azure's job has failed: $state" ;; esac
      left=$((left - 1))
      [ "$left" != 0 ] || end_in doubt "Azure shows no job for the request, and nothing has changed" ;;
    *" TestFailover "*) [ -n "$asked" ] || { echo "the item has a test failover: clean that up first" >&2; exit 75; } ;;
    *"lannedFailover "*) job=${found##* } ;;
  esac
  sleep "$4"
done
echo "state=$state" >>"$BATON_OUTPUT"
