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
    *Failed\ *None) echo "Azure says ${found%% *}" >&2; exit 1 ;;
    *None) break ;;
  esac
  sleep "$2"
done
