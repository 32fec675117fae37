. ./prelude.sh
stanza=$1 config=$2 owner=$3
info=$(as pgbackrest --config="$config" --stanza="$stanza" --output=json info) || exit 2
found=$(printf '%s' "$info" | sed 's/"label":"[^"]*"/&\n/g' | grep -F "\"run-id\":\"$BATON_RUN\"") || {
  # pgBackRest exits with 0 even if it cannot read the repository. Code 2 means that it has no backups.
  case $info in *'"held":true'*) ;; *'"status":{"code":'[02]',"lock"'*) exit 1 ;; esac
  exit 2
}
# One that was made and has errors did happen, and is not what was wanted.
printf '%s' "$found" | grep -qF '"error":false' || exit 2
