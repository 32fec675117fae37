for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
found=$(kubectl --context="$1" --namespace="$2" exec "$3" ${4:+--container="$4"} -- \
  find "$5" -name "$6" -type f -size +0 -print -quit) || exit 2
[ -n "$found" ] || { echo "$5 has no file $6 with data" >&2; exit 1; }
