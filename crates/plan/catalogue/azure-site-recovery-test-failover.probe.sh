for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
found=$(az rest --method get --url "$1?api-version=2025-01-01" --output tsv --query \
  "properties.join(' ', [testFailoverState || 'None', currentScenario.jobId || 'None'])") || exit 2
case $found in "WaitingForCompletion "*) ;; *) exit 2 ;; esac
