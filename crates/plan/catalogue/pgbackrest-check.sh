. ./prelude.sh
stanza=$1 config=$2 owner=$3
as pgbackrest --config="$config" --stanza="$stanza" check
