. ./prelude.sh
require_plain_words "$@"
balancers=$1 backend=$2 only=$3 except=$4 seconds=$5 limit=$6 regions=$7
leave_out_silent() { [ "${BATON_PARAM_SKIP_SILENT-}" != true ] || balancers=$(answering_balancers "$balancers"); }
look() {
  for one in $(printf %s "$balancers" | tr , ' '); do
    each_server "$one" "$backend" '
      only != "" ? region == only : region != except && !out && !backup && weight > 0 {
        count++; printf "%s %s %s %s %d %d %.0f %.0f\n", at, pid, name, region == "" ? name : region, up, failed_check, requests, errors
      }
      END { if (!count) { print at ": " (only != "" ? "there is no server " only : "no other server takes traffic") >"/dev/stderr"; exit 1 } }
    ' -v only="$only" -v except="$except" || return
  done
}
leave_out_silent && first=$(look) || exit 1
now=$first left=$seconds restarts=0
while :; do
  printf '%s\n' "$first" now "$now" | awk -v limit="$limit" -v left="$left" '
    function sick(why) { print why >"/dev/stderr"; failed = 1 }
    $0 == "now" { now = 1; next }
    { server = $1 ": " $3 }
    !now { pid[$1] = $2; was_up[server] = $5; old_requests[server] = $7; old_errors[server] = $8; next }
    {
      if ($2 != pid[$1] || $7 < old_requests[server] || $8 < old_errors[server]) reset = 1
      requests[$3] += $7 - old_requests[server]; errors[$3] += $8 - old_errors[server]; up[$1 ": " $4] += $5
      if (was_up[server] && ($6 || !$5)) sick(server " has failed a health check")
    }
    END {
      for (region in up) if (!up[region]) sick(region " is not up")
      if (reset) exit failed ? 1 : 3
      for (name in requests) {
        told = name " had " errors[name] " errors in " requests[name] " requests"
        # Before the end, a few requests prove nothing.
        if (errors[name] > 0 && errors[name] * 100 > limit * requests[name] && (left == 0 || errors[name] >= 20)) sick(told)
        else if (left == 0) print told
      }
      exit failed
    }'
  case $?/$restarts in
    0/*) ;;
    3/5) echo "the counters were reset six times; stop the reloads, or watch for a shorter time" >&2; exit 1 ;;
    3/*) echo "the counters were reset, so the watch begins again"; first=$now left=$seconds restarts=$((restarts + 1)) ;;
    *) exit 1 ;;
  esac
  [ "$left" -gt 0 ] || exit 0
  sleep 1
  left=$((left - 1))
  # A reload can close a connection.
  now=$(look) || { leave_out_silent && now=$(look); } || exit 1
done
