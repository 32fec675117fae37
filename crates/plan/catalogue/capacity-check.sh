needed=$2
set -f
# The command's arguments reach no shell.
said=$(IFS=, && set -- $1 && unset IFS && BATON_OUTPUT=/dev/null "$@") || { echo "the command failed" >&2; exit 2; }
free=$(printf '%s\n' "$said" | tail -n 1 | tr -d ' \t\r')
printf '%s\n' "$free" | grep -qxE '[0-9]+([.][0-9]+)?' || { echo "the command printed no number: $free" >&2; exit 2; }
spare=$(awk -v free="$free" -v needed="$needed" 'BEGIN { printf "%.10g", free - needed }')
{ echo "free=$free"; echo "spare=$spare"; } >>"$BATON_OUTPUT"
case $spare in -*) echo "$free is free, and $needed is needed" >&2; exit 1 ;; esac
