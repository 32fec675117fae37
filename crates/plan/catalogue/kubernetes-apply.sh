for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
kubectl --context="$1" --namespace="$2" apply --server-side --field-manager=baton -f "$3"
[ -n "$4" ] || exit 0
. ./prelude.sh
context=$1 namespace=$2 workload=$4
# Where pods are replaced by hand (`OnDelete`) there is no rollout to wait for: what runs is to be ready.
if [ "$(kube get "$workload" -o 'jsonpath={.spec.updateStrategy.type}')" = OnDelete ]; then
  # Wanted and ready, of a StatefulSet or a DaemonSet; a number that is not there is none.
  counts='{.spec.replicas}{.status.desiredNumberScheduled}/{.status.readyReplicas}{.status.numberReady}/'
  seen='{.metadata.generation}/{.status.observedGeneration}'
  until found=$(kube get "$workload" -o "jsonpath=$counts$seen") && echo "$found" | {
    IFS=/ read -r wanted ready generation observed
    [ "${wanted:-0}/$generation" = "${ready:-0}/$observed" ]
  }; do sleep 2; done
else
  kube rollout status "$workload" --timeout=0
fi
