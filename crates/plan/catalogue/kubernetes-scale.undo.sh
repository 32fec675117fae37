for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 workload=$3 before=$4 replicas=$5
now=$(kube get "$workload" -o 'jsonpath={.spec.replicas}')
[ "$now" = "$replicas" ] || { echo "$workload has $now replicas by now, not $replicas: left as it is"; exit 0; }
kube scale "$workload" --replicas="$before"
