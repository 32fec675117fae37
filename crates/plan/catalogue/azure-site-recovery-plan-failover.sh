for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
plan=$1 location=$2 kind=$3 direction=$4 shutdown=$5 providers=$6 poll=$7 api=api-version=2025-01-01
# The plan's newest job and its status.
job() {
  az rest --method get --url "$plan?$api" --output tsv \
    --query "properties.join(' ', [currentScenario.jobId || 'None', currentScenarioStatus || 'None'])"
}
where() {
  places=$(az rest --method get --output tsv --query 'value[].properties.activeLocation' --url \
    "${plan%/replicationRecoveryPlans/*}/replicationProtectedItems?\$filter=RecoveryPlanName%20eq%20'${plan##*/}'&$api") || return 1
  case $(printf '%s\n' "$places" | sort -u | tr '\n' ' ') in "$location ") echo there ;; *"$location "*) echo partly ;; *) echo elsewhere ;; esac
}
. ./prelude.sh
ended() { case ${found#* } in None | Succeeded | Completed* | Failed | Cancelled) ;; *) return 1 ;; esac; }
send() {
  wanted="\"failoverDirection\": \"$direction\", \"providerSpecificDetails\": [$(
    printf '%s\n' "$providers" | tr , '\n' | sed 's/.*/{"instanceType": "&"}/' | paste -sd, -)]"
  case $kind$shutdown in
    unplannedtrue) wanted="$wanted, \"sourceSiteOperations\": \"Required\"" ;;
    unplanned*) wanted="$wanted, \"sourceSiteOperations\": \"NotRequired\"" ;;
  esac
  asked=yes
  said=$(az rest --method post --url "$plan/${kind}Failover?$api" --body "{\"properties\": {$wanted}}" 2>&1) || {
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
          end_in failure "Azure's job has ended, and not all machines are active at $location: ${found#* } $(job_error "${found% *}")"
        left=$((left - 1))
        [ "$left" != 0 ] || end_in doubt "Azure shows no job for the request, and nothing has changed" ;;
    esac
  fi
  sleep "$poll"
done
