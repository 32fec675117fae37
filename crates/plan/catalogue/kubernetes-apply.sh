for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
kubectl --context="$1" --namespace="$2" apply --server-side --field-manager=baton --force-conflicts="$5" -f "$3"
[ -n "$4" ] || exit 0
. ./prelude.sh
context=$1 namespace=$2 workload=$4
await_rollout
replicas=$(wanted_replicas)
[ "$replicas" != 0 ] || await_at_most_pods 0
