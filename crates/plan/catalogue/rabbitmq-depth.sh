node=$1 vhost=$2 queues=$3 max=$4 poll=$5
while :; do
  # The number first: a name may hold anything else.
  list=$(rabbitmqctl -q ${node:+-n "$node"} list_queues -p "$vhost" messages name --no-table-headers)
  list=$(printf '%s\n' "$list" | grep -E "^[0-9]*[[:space:]]+($queues)\$") || {
    echo "there is no such queue in $vhost" >&2; exit 3; }
  counts=$(printf '%s\n' "$list" | awk -v max="$max" '
    $1 !~ /^[0-9]+$/ || NF < 2 || $1 > max + 0 { long++ } { all += $1 } END { print NR, all + 0, long + 0 }')
  set -- $counts
  [ "$3" != 0 ] || break
  echo "$3 of $1 queues are too long; there are $2 messages"
  sleep "$poll"
done
{ echo "queues=$1"; echo "messages=$2"; } >>"$BATON_OUTPUT"
