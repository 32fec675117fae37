# The name that the step itself gave.
name=baton-$(printf %s "$BATON_REQUEST_ID" | sed 's,/undo\(/[^/]*\)$,\1,' | tr -c 'A-Za-z0-9_.-' -)
id=$2
set -f
IFS=,
set -- $1
unset IFS
[ -n "$id" ] || id=$("$@" find "$name")
[ -z "$id" ] || "$@" delete "$id"
