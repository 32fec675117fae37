min=$3 max=$4
if [ -z "$min$max" ] && printf %s "$2" | tr '\n' ' ' | grep -qiE '[<>=][[:space:]]*bool\b'; then min=1; fi
said=$(printf 'Authorization: %s\n' "${AUTHORIZATION:-}" |
  curl -sSg --max-time 10 -H @- --get --data-urlencode "query=$2" "${1%/}/api/v1/query") || exit 2
compact=$(printf %s "$said" | tr -d ' \t\r\n')
case $compact in
  *'"resultType":"vector"'* | *'"resultType":"scalar"'*) ;;
  *) printf 'Prometheus answered with no number: %.300s\n' "$(printf %s "$said" | tr '\n' ' ')" >&2; exit 2 ;;
esac
# No label can look like this, because its quotes are escaped.
printf %s "$compact" | grep -oE '"(value|result)":\[[-+.0-9e]+,"[^"]*"' | awk -F'"' -v min="$min" -v max="$max" '
  $4 !~ /^[-+.0-9e]+$/ { why = "a value is " $4; next }
  min != "" && $4 + 0 < min + 0 { why = $4 " is less than " min }
  max != "" && $4 + 0 > max + 0 { why = $4 " is more than " max }
  END { if (!NR) why = "the result is empty"; if (why != "") { print why >"/dev/stderr"; exit 1 } }'
