. ./prelude.sh
balancers=$1 backend=$2 regions=$3 own=$4 limit=$5
share() { "$BATON_PROGRAM" haproxy-shift "$balancers" "$backend/$own" "$2" "$1" false "do" "$regions" 30; }
stay_out() {
  share 50 0 && echo "$own $1, so it stays drained" >&2
  exit 1
}
share 0 10 || stay_out "does not pass its health checks"
! fails_requests "$balancers" "$backend" 5 "$own" "$limit" || stay_out "fails its requests"
# With little traffic, a tenth shows too few errors.
share 10 50 || stay_out "cannot get more traffic"
! fails_requests "$balancers" "$backend" 5 "$own" "$limit" || stay_out "fails its requests"
