for value; do case $value in *[[:cntrl:]]*) echo "$value has a control character" >&2; exit 38 ;; esac; done
. ./prelude.sh
stanza=$1 config=$2 owner=$3 data=$4 type=$5 source=$6 slot=$7 conf=$8
shift 8
target=$1 action=$2 processes=$3 set=$4
set --
case $type in
  standby | default) [ -z "$target" ] || { echo "a restore of type $type has no target" >&2; exit 38; } ;;
  immediate) set -- --target-action="$action" ;;
  *) [ -n "$target" ] || { echo "a restore of type $type needs a target" >&2; exit 38; }
    set -- --target="$target" --target-action="$action" ;;
esac
[ -z "$source" ] || set -- "$@" --recovery-option="primary_conninfo=$source"
[ -z "$slot" ] || set -- "$@" --recovery-option="primary_slot_name=$slot"
[ -z "$set" ] || set -- "$@" --set="$set"
# A fence's `standby.signal` is pgBackRest's to remove: it does that once no server can start from the directory.
as mkdir -p "$data"
# One line for each percent, of the one for each file.
progress() {
  last=
  while IFS= read -r line; do
    case $line in
      *' restore file '*%\)*) now=${line%%%)*} now=${now##* } now=${now%.*}; [ "$now" != "$last" ] || continue; last=$now ;;
      *DETAIL:*) continue ;;
    esac
    printf '%s\n' "$line"
  done
}
status=$({ {
  as pgbackrest --config="$config" --stanza="$stanza" --pg1-path="$data" --delta --type="$type" --process-max="$processes" \
    --log-level-console=detail "$@" restore 3>&- 4>&- && echo 0 >&3 || echo $? >&3
} | progress >&4; } 3>&1) 4>&1
[ "$status" = 0 ] || exit "$status"
[ -z "$conf" ] || as cp -p "$conf"/* "$data/"
