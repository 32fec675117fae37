to=$1 from=$2 message=$3 smtp=$4 tls=$5 plan=$6 run=$7
give_up() {
  echo delivered=false >>"$BATON_OUTPUT"
  case $run in notification:*) exit 1 ;; *) exit 0 ;; esac
}
case $to$from in *[[:cntrl:]]*) echo "an address has a control character" >&2; give_up ;; esac
mail() {
  # The plan's name and the run's id are words, and the text comes after the headers. A line of a mail has 998 characters at most.
  printf 'From: %s\nTo: %s\nSubject: [%s %s]\nDate: %s\nMessage-ID: <%s@baton>\n' "$from" "$(printf %s "$to" | sed 's/,/,\n /g')" "$plan" "$run" \
    "$(LC_ALL=C date '+%a, %d %b %Y %T %z')" "$(printf %s "$BATON_REQUEST_ID" | tr -c 'A-Za-z0-9.-' .)"
  printf 'MIME-Version: 1.0\nContent-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n'
  printf '%s\n' "$message" | fold -s -w 900
}
if [ -z "$smtp" ]; then
  set -- timeout 20 sendmail -i -f "$from" --
else
  set -- timeout 20 curl -sS --crlf --url "$smtp" --mail-from "$from" --upload-file -
  [ "$tls" = false ] || set -- "$@" --ssl-reqd
fi
for one in $(printf %s "$to" | tr , ' '); do
  if [ -z "$smtp" ]; then set -- "$@" "$one"; else set -- "$@" --mail-rcpt "$one"; fi
done
mail | "$@" >&2 || give_up
echo delivered=true >>"$BATON_OUTPUT"
