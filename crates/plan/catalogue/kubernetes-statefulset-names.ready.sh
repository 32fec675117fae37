answer=$(kubectl --context="$1" --namespace="$2" auth can-i get statefulsets) || [ -n "$answer" ]
[ "$answer" = yes ] || { echo "context $1 may not get statefulsets in $2" >&2; exit 1; }
answer=$(kubectl --context="$1" --namespace="$2" auth can-i create pods --subresource=exec) || [ -n "$answer" ]
[ "$answer" = yes ] || { echo "context $1 may not run commands in the pods of $2" >&2; exit 1; }
