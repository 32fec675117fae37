for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
phase=$(kubectl --context="$1" --namespace="$2" get persistentvolumeclaim "$3" -o 'jsonpath={.status.phase}') || exit 2
[ "$phase" = Bound ]
