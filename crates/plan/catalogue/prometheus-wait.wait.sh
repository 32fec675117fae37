. ./prelude.sh
min=$3 max=$4 line=$(printf %s "$2" | tr '\n' ' ')
# A comparison with `bool` gives 0 for no, unless the whole query is a filter, such as `sum(x < bool 5) == 0`.
is_filter() {
  outer=$(printf %s "$line" | sed -E 's/"([^"\\]|\\.)*"//g; :a; s/\([^()]*\)|\{[^{}]*\}/ /; ta')
  printf %s "$outer" | grep -q '[<>=]' && ! printf %s "$outer" | grep -qiE '\b(bool|and|or|unless)\b|#'
}
if [ -z "$min$max" ] && printf %s "$line" | grep -qiE '[<>=][[:space:]]*bool\b' && ! is_filter; then min=1; fi
ask_prometheus "$1" "$2" "$5" 10 || exit 2
! is_partial || exit 2
# No label can look like this, because its quotes are escaped.
printf %s "$compact" | grep -oE '"(value|result)":\[[-+.0-9e]+,"[^"]*"' | awk -F'"' -v min="$min" -v max="$max" '
  $4 !~ /^[-+.0-9e]+$/ { why = "a value is " $4; next }
  min != "" && $4 + 0 < min + 0 { why = $4 " is less than " min }
  max != "" && $4 + 0 > max + 0 { why = $4 " is more than " max }
  END { if (!NR) why = "the result is empty"; if (why != "") { print why >"/dev/stderr"; exit 1 } }'
