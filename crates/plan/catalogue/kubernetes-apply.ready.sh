kubectl --context="$1" get --raw=/api >/dev/null
said=$(kubectl --context="$1" --namespace="$2" apply --server-side --field-manager=baton --dry-run=server -f "$3" 2>&1) || {
  ! printf '%s\n' "$said" | grep 'is forbidden: User' >&2 || exit 1
  echo baton_checked=part >>"$BATON_OUTPUT"
}
