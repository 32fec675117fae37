for value; do case $value in *[!A-Za-z0-9_.:,=/-]*) echo "$value has a character that is special to aws" >&2; exit 75 ;; esac; done
zone=$1 name=${2%.}. type=$3 from=$4 to=$5 poll=$6
. ./prelude.sh
quoted() { printf '%s\n' "$1" | tr , '\n' | LC_ALL=C sort | sed "s/.*/$2/" | paste -sd, -; }
# Finds the records that have $1, and writes down what gives them $2. It fails if any of them has something else.
changes() {
  wanted=0 query=''
  add() {
    wanted=$((wanted + 1))
    query="$query${query:+, }ResourceRecordSets[?Name=='$name' && Type=='$type' && $1][].[
      {Action: 'DELETE', ResourceRecordSet: @}, {Action: 'CREATE', ResourceRecordSet: merge(@, {$2})}][]"
  }
  case $1 in
    *=*)
      for one in $(printf %s "$1" | tr , ' '); do
        weight=",$2,"
        weight=${weight#*",${one%=*}="}
        add "SetIdentifier=='${one%=*}' && Weight==\`${one#*=}\`" "Weight: \`${weight%%,*}\`"
      done ;;
    *) add "!SetIdentifier && sort(ResourceRecords[].Value || \`[]\`)==\`[$(quoted "$1" '"&"')]\`" \
      "ResourceRecords: \`[$(quoted "$2" '{"Value": "&"}')]\`" ;;
  esac
  found=$(aws route53 list-resource-record-sets --hosted-zone-id "$zone" --start-record-name "$name" \
    --start-record-type "$type" --max-items 100 --output json --query "[$query][]") || exit 75
  [ "$(printf '%s\n' "$found" | grep -c '"DELETE"')" = "$wanted" ]
}
if [ "$0" = probe ]; then
  # A request that is still on its way cannot act twice, because it expects `from`.
  if changes "$to" "$to"; then exit 0; elif changes "$from" "$from"; then exit 1; else exit 2; fi
fi
sets() { printf '%s\n' "$1" | tr , '\n' | sed -n 's/=.*//p' | LC_ALL=C sort | paste -sd, -; }
[ "$(sets "$from")" = "$(sets "$to")" ] || { echo "from and to must name the same sets: nothing was changed" >&2; exit 75; }
changes "$from" "$to" || { echo "$name does not have the expected records $from: nothing was changed" >&2; exit 1; }
said=$(AWS_MAX_ATTEMPTS=1 aws route53 change-resource-record-sets --hosted-zone-id "$zone" --change-batch "{\"Changes\": $found}" \
  --query ChangeInfo.Id --output text 2>&1) || {
  case $said in *'(Internal'* | *'(ServiceUnavailable'* | *'(5'*) ;; *'An error occurred ('*) echo "$said" >&2; exit 1 ;; esac
  end_in doubt "Route 53 gave no clear answer: $said"
}
change=$(printf '%s\n' "$said" | tail -n 1)
until [ "$(aws route53 get-change --id "$change" --query ChangeInfo.Status --output text)" = INSYNC ]; do sleep "$poll"; done
