for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 workload=$3 replicas=$4
now=$(wanted_replicas)
# A second attempt finds the new number; the one before is kept beside the workload.
before=$(noted_replicas)
[ -n "$before" ] || {
  before=$now
  kube annotate --overwrite "$workload" "$(replicas_note)=$before" >/dev/null
}
echo "before=$before" >>"$BATON_OUTPUT"
kube scale "$workload" --replicas="$replicas"
await_rollout
# A pod that is stuck on a lost node must not hold up a workload that grows.
if [ "$replicas" = 0 ] || [ "$replicas" -lt "$before" ] || [ "$replicas" -lt "$now" ]; then await_at_most_pods "$replicas"; fi
