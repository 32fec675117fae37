new="$1.baton-$BATON_TOKEN"
kept=$(dirname -- "$1")/.$(basename -- "$1").before-$BATON_RUN-$(printf %s "$BATON_STEP" | cksum | cut -d' ' -f1)
# The same text may be an earlier attempt's.
if [ -f "$1" ] && [ ! -e "$kept" ] && { [ "${BATON_ATTEMPT-}" = 1 ] || [ "$(cat -- "$1"; printf x)" != "$2x" ]; }; then
  cp -p -- "$1" "$new"
  mv -- "$new" "$kept"
fi
printf '%s' "$2" >"$new"
mv -- "$new" "$1"
printf 'bytes=%s\n' "$(wc -c <"$1" | tr -d ' ')" >>"$BATON_OUTPUT"
