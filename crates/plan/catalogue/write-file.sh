if [ -L "$1" ]; then set -- "$(readlink -f -- "$1")" "$2"; fi
[ ! -e "$1" ] || [ -f "$1" ] || { echo "$1 is no regular file; correct the path" >&2; exit 1; }
new="$1.baton-$BATON_TOKEN"
kept=$(dirname -- "$1")/.$(basename -- "$1").before-$BATON_RUN-$(printf %s "$BATON_STEP" | cksum | cut -d' ' -f1)
# The same text may be an earlier attempt's.
if [ ! -e "$1" ]; then
  rm -f -- "$kept"
elif [ "$(cat -- "$1"; printf x)" != "$2x" ] || { [ "${BATON_ATTEMPT-}" = 1 ] && [ ! -e "$kept" ]; }; then
  cp -p -- "$1" "$new"
  mv -- "$new" "$kept"
fi
printf '%s' "$2" >"$new"
# Only root can keep another owner. Without that owner, the old mode could lock it out.
if [ -e "$1" ] && chown -- "$(stat -c %u:%g -- "$1")" "$new"; then chmod -- "$(stat -c %a -- "$1")" "$new"; fi
mv -- "$new" "$1"
printf 'bytes=%s\n' "$(wc -c <"$1" | tr -d ' ')" >>"$BATON_OUTPUT"
