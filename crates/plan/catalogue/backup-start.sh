name=baton-$(printf %s "$BATON_REQUEST_ID" | tr -c 'A-Za-z0-9_.-' -)
set -f
IFS=,
set -- $1
unset IFS
id=$("$@" find "$name")
if [ -n "$id" ]; then echo "it was started before: $id"; else id=$("$@" start "$name"); fi
[ -n "$id" ] || { echo "the program printed no id" >&2; exit 1; }
echo "id=$id" >>"$BATON_OUTPUT"
