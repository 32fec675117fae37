state=$(systemctl show --property=LoadState --value -- "$1")
[ "$state" = loaded ] || { echo "the unit $1 is $state" >&2; exit 1; }
[ "$(id -u)" = 0 ] || echo baton_checked=part >>"$BATON_OUTPUT"
