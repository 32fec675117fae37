for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 workload=$3
now=$(wanted_replicas) || exit 2
[ "$now" = "$4" ] && has_ready_pods && has_at_most_pods "$4"
