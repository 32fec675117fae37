for value; do case $value in *[!A-Za-z0-9.:-]*) echo "$value has a character that is special to a URL" >&2; exit 75 ;; esac; done
project=$1 instance=$2 kind=$3 poll=$4
. ./prelude.sh
what() {
  under_way=$(cloud_sql operations list --instance "$instance" --limit 10 --format 'csv[no-heading](operationType,status)') || return 1
  case $under_way in
    *PROMOTE_REPLICA,PENDING* | *PROMOTE_REPLICA,RUNNING* | *SWITCHOVER,PENDING* | *SWITCHOVER,RUNNING*) echo changing; return ;;
  esac
  cloud_sql instances describe "$instance" --format 'value(instanceType)'
}
newest() {
  all=$(cloud_sql operations list --instance "$instance" --limit 10 --format 'csv[no-heading](operationType,status,name,error.errors[0].message)') || return 1
  printf '%s\n' "$all" | grep -Em1 '^(PROMOTE_REPLICA|SWITCHOVER),' || :
}
send() {
  earlier=$(newest) || exit 75
  case $kind in promote) request=promoteReplica ;; failover) request='promoteReplica?failover=true' ;; *) request=switchover ;; esac
  token=$(gcloud auth print-access-token --quiet) || exit 75
  api=$(gcloud config get api_endpoint_overrides/sql --quiet 2>/dev/null) || api=''
  asked=yes
  said=$(printf 'header = "Authorization: Bearer %s"\n' "$token" | curl -sS --config - -w ' HTTP %{http_code}' \
    -X POST -d '' \
    "${api:-https://sqladmin.googleapis.com/}sql/v1beta4/projects/$project/instances/$instance/$request") || :
  case $said in *' HTTP 2'??) ;; *' HTTP 4'??) echo "$said" >&2; exit 75 ;; *) echo "no clear answer: $said" >&2 ;; esac
}
if [ "$0" = probe ]; then
  case $(what) in CLOUD_SQL_INSTANCE) exit 0 ;; *) exit 2 ;; esac
fi
asked='' left=60
while :; do
  # What fails before the request changed nothing. After it only the state tells what happened.
  now=$(what) || [ -n "$asked" ] || exit 75
  case $now$asked in
    CLOUD_SQL_INSTANCE*) break ;;
    READ_REPLICA_INSTANCE) send ;;
    READ_REPLICA_INSTANCE?*)
      # Google ends an operation with DONE, also if it has failed.
      operation=$(newest) || operation=''
      case $operation in "$earlier") ;; *,DONE,*,?*) end_in failure "Google's operation has failed: $operation" ;; esac
      left=$((left - 1))
      [ "$left" != 0 ] || end_in doubt "Google shows no operation under way, and nothing has changed" ;;
  esac
  sleep "$poll"
done
