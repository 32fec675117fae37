. ./prelude.sh
owner=$3
info=$(as pgbackrest --config="$2" --stanza="$1" info)
case $info in *'status: ok'*) ;; *) echo $info >&2; exit 1 ;; esac
