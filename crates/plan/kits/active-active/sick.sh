. ./prelude.sh
regions=$3
# Prints how much the counters of each server at one balancer grow.
growth() {
  count() { each_server "$1" "$2" 'region != "" { printf "%s %s %.0f %.0f\n", name, region, requests, errors }'; }
  { count "$1" "$2" && sleep 2 && count "$1" "$2"; } | awk '$1 in all && $3 >= all[$1] { print $2, $3 - all[$1], $4 - bad[$1] } { all[$1] = $3; bad[$1] = $4 }'
}
for one in $(echo "$1" | tr , ' '); do growth "$one" "$2" & done | awk -v own="$4" -v limit="$5" '
  { all[$1] += $2; bad[$1] += $3 }
  END {
    if (bad[own] < 3 || bad[own] * 100 <= limit * all[own]) exit 1
    for (other in all) if (3 * bad[other] * all[own] < bad[own] * all[other]) exit 0
    exit 1
  }'
