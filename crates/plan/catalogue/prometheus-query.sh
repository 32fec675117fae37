. ./prelude.sh
ask_prometheus "$1" "$2" "$3" 25 || exit 1
if is_partial; then partial=true; else partial=false; fi
[ "$partial" = false ] || [ "$4" = true ] || exit 1
# No label can look like this, because its quotes are escaped.
# shellcheck disable=SC2046 # Each word is an argument.
set -- $(printf %s "$compact" | grep -oE '"(value|result)":\[[-+.0-9e]+,"[^"]*"' | cut -d'"' -f4)
[ $# != 0 ] || { echo "the result is empty" >&2; exit 1; }
[ $# = 1 ] || { echo "the result has $# series, not one" >&2; exit 1; }
case $1 in *[!-+.0-9e]*) echo "the result is $1" >&2; exit 1 ;; esac
output "value=$1" "partial=$partial"
