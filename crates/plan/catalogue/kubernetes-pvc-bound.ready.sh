answer=$(kubectl --context="$1" --namespace="$2" auth can-i get persistentvolumeclaims) || [ -n "$answer" ]
[ "$answer" = yes ] || { echo "context $1 may not get persistentvolumeclaims in $2" >&2; exit 1; }
