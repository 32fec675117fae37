. ./prelude.sh
stanza=$1 config=$2 owner=$3
all=$(backup_info)
# The newest first: it may build upon another of this run.
for label in $(printf '%s' "$all" | sed 's/"label":"[^"]*"/&\n/g' | grep -F "\"run-id\":\"$BATON_RUN\"" |
  sed -n 's/.*"label":"\([^"]*\)"$/\1/p' | sort -r); do
  all=$(backup_info)
  case $all in *"\"prior\":\"$label\""*)
    echo "another backup builds upon $label, and would be deleted too; expire it by hand once neither is needed" >&2; exit 1 ;;
  esac
  as pgbackrest --config="$config" --stanza="$stanza" --set="$label" expire
done
