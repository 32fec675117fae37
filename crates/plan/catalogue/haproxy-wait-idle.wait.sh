for value; do case $value in *[\;!\\[:cntrl:]]* | "${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
# Every server: backend, name, waiting now and at most, sessions now, and more.
said=$(echo "show stat -1 4 -1" | socat -t5 - "$at") || exit 2
found=$(printf '%s\n' "$said" | awk -F, -v server="$2" '$1 "/" $2 == server { print $3 + $5 }')
[ -n "$found" ] || { echo "HAProxy has no server $2" >&2; exit 2; }
[ "$found" = 0 ] || { echo "$2 has $found sessions" >&2; exit 1; }
