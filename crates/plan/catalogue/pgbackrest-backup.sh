. ./prelude.sh
stanza=$1 config=$2 owner=$3 type=$4
# An annotation stands before its own backup's label, and nowhere else.
own() { printf '%s' "$1" | sed 's/"label":"[^"]*"/&\n/g' | grep -F "\"run-id\":\"$BATON_RUN\"" | sed -n 's/.*"label":"\([^"]*\)"$/\1/p'; }
before=$(backup_info) status=0
as pgbackrest --config="$config" --stanza="$stanza" --type="$type" --annotation="run-id=$BATON_RUN" backup || status=$?
# Without an answer nothing proves that nothing happened, whatever the exit code says.
after=$(backup_info) || { [ "$status" = 0 ] || exit 1; exit 0; }
[ "$status" = 0 ] || [ "$(own "$after")" != "$(own "$before")" ] || exit "$status"
echo "label=$(own "$after" | tail -n 1)" >>"$BATON_OUTPUT"
