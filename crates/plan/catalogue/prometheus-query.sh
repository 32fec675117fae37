said=$(printf 'Authorization: %s\n' "${AUTHORIZATION:-}" |
  curl -sSg --max-time 25 -H @- --get --data-urlencode "query=$2" "${1%/}/api/v1/query") || exit 1
compact=$(printf %s "$said" | tr -d ' \t\r\n')
case $compact in
  *'"resultType":"vector"'* | *'"resultType":"scalar"'*) ;;
  *) printf 'Prometheus answered with no number: %.300s\n' "$(printf %s "$said" | tr '\n' ' ')" >&2; exit 1 ;;
esac
# No label can look like this, because its quotes are escaped.
# shellcheck disable=SC2046 # Each word is an argument.
set -- $(printf %s "$compact" | grep -oE '"(value|result)":\[[-+.0-9e]+,"[^"]*"' | cut -d'"' -f4)
[ $# != 0 ] || { echo "the result is empty" >&2; exit 1; }
[ $# = 1 ] || { echo "the result has $# series, not one" >&2; exit 1; }
case $1 in *[!-+.0-9e]*) echo "the result is $1" >&2; exit 1 ;; esac
echo "value=$1" >>"$BATON_OUTPUT"
