for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
counts=$(kubectl --context="$1" --namespace="$2" get "$3" -o 'jsonpath={.spec.replicas} {.status.readyReplicas}') || exit 2
[ "$counts" = "$4 $4" ] || [ "$4 $counts" = "0 0 " ] || [ "$4 $counts" = "0 0 0" ]
