for value; do case $value in *[!A-Za-z0-9.:-]*) echo "$value has a character that is special to a URL" >&2; exit 75 ;; esac; done
right=cloudsql.instances.failover
zones=$(gcloud sql instances describe "$2" --project "$1" --quiet --format 'csv[no-heading](gceZone,secondaryGceZone)')
case ,$zones, in *",$3,"*) ;; *) echo "$2 has no standby in $3" >&2; exit 1 ;; esac
token=$(gcloud auth print-access-token --quiet)
api=$(gcloud config get api_endpoint_overrides/cloudresourcemanager --quiet 2>/dev/null) || api=''
granted=$(printf 'Authorization: Bearer %s\n' "$token" | curl -fsS -m 10 -H @- -H 'Content-Type: application/json' \
  -d "{\"permissions\": [\"$right\"]}" "${api:-https://cloudresourcemanager.googleapis.com/}v1/projects/$1:testIamPermissions") ||
  { echo baton_checked=part >>"$BATON_OUTPUT"; exit; }
case $granted in *"\"$right\""*) ;; *) echo "the agent lacks $right in the project $1" >&2; exit 1 ;; esac
