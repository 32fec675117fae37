for value; do case $value in *[\;!\\[:cntrl:]]* | "${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
command -v socat >/dev/null || { echo "socat is not installed"; exit 1; }
case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
level=$(echo show cli level | socat -t5 - "$at" 2>/dev/null) || { echo "HAProxy at $1 does not answer"; exit 1; }
case $level in user | operator) echo "the socket $1 has the level $level, and needs the level admin"; exit 1 ;; esac
. ./prelude.sh
for one in $(printf %s "$2" | tr , ' '); do
  said=$(ask_haproxy "get weight ${one%=*}")
  case $said in [0-9]*) ;; *) echo "HAProxy says of ${one%=*}: $said" >&2; exit 1 ;; esac
done
