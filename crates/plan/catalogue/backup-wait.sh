id=$2 poll=$3 last='' began=$(date +%s)
set -f
IFS=,
set -- $1
unset IFS
while :; do
  state=$("$@" state "$id") || state="no answer"
  [ "$state" = "$last" ] || echo "$state"
  last=$state
  case $state in
    done*) break ;;
    failed*) echo "the backup $id failed" >&2; exit 3 ;;
  esac
  sleep "$poll"
done
echo "waited_s=$(($(date +%s) - began))" >>"$BATON_OUTPUT"
