for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
counts='{.spec.replicas}/{.status.readyReplicas}/{.status.updatedReplicas}/{.metadata.generation}/{.status.observedGeneration}'
update='{.spec.updateStrategy.type}/{.spec.updateStrategy.rollingUpdate.partition}'
found=$(kubectl --context="$1" --namespace="$2" get statefulset "$3" -o "jsonpath=$counts/$update") || exit 2
echo "$found" | {
  IFS=/ read -r wanted ready updated generation observed strategy partition
  [ "$wanted" != 0 ] || { echo "$3 has 0 replicas; scale it up" >&2; exit 1; }
  # Kubernetes leaves out a count of 0.
  [ "$wanted/$generation" = "${ready:-0}/$observed" ] && { [ "$strategy" = OnDelete ] || [ "${updated:-0}" -ge $((wanted - ${partition:-0})) ]; }
}
