for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 workload=$4
# 0: nothing differs; 1: something does; more: kubectl itself failed.
kube diff --server-side --field-manager=baton --force-conflicts -f "$3" >/dev/null || exit
[ -n "$workload" ] || exit 0
replicas=$(wanted_replicas) || exit 2
[ "$replicas" != 0 ] || has_at_most_pods 0 || exit 1
if is_replaced_by_hand; then has_ready_pods; else kube rollout status "$workload" --timeout=10s; fi
