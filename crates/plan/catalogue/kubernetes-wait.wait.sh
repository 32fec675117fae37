for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
kubectl --context="$1" --namespace="$2" wait "$3" --for="$4" --timeout=5s
