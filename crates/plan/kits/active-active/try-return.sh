. ./prelude.sh
balancers=$1 backend=$2 regions=$3 own=$4 limit=$5 seconds=$(($6 < 10 ? $6 : 10))
share() { "$BATON_PROGRAM" haproxy-shift "$balancers" "$backend/$own" "$2" "$1" false do "$regions" 30; }
if ! share 0 10; then
  why="does not pass its health checks"
elif fails_requests "$balancers" "$backend" "$seconds" "$own" "$limit"; then
  why="fails its requests"
else
  exit 0
fi
share 10 0 || exit 1
echo "$own $why, so it stays drained" >&2
exit 1
