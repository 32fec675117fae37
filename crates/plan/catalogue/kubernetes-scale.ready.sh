for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
answer=$(kubectl --context="$1" --namespace="$2" auth can-i patch "$3") || [ -n "$answer" ]
[ "$answer" = yes ] || { echo "context $1 may not patch $3 in $2" >&2; exit 1; }
answer=$(kubectl --context="$1" --namespace="$2" auth can-i patch "$3" --subresource=scale) || [ -n "$answer" ]
[ "$answer" = yes ] || { echo "context $1 may not scale $3 in $2" >&2; exit 1; }
