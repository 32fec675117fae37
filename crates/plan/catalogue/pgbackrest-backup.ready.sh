. ./prelude.sh
owner=$3
info=$(as pgbackrest --config="$2" --stanza="$1" info)
case $info in *'status: ok'* | *'no valid backups'*) ;; *) echo $info >&2; exit 1 ;; esac
echo baton_checked=part >>"$BATON_OUTPUT"
