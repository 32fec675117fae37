for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 workload=$3 before=$4 replicas=$5
now=$(wanted_replicas)
# A step that timed out has no outputs.
[ -n "$before" ] || before=$(noted_replicas)
[ -n "$before" ] || { echo "the step has not scaled $workload"; exit 0; }
case $now in "$replicas" | "$before") ;; *) echo "$workload has $now replicas by now, not $replicas: left as it is"; exit 0 ;; esac
kube scale "$workload" --replicas="$before"
if [ "$before" -lt "$replicas" ]; then await_at_most_pods "$before"; elif [ "$before" -gt "$replicas" ]; then await_rollout; fi
