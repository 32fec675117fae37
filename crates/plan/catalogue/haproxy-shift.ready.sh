for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
command -v socat >/dev/null || { echo "socat is not installed"; exit 1; }
for socket in $(printf %s "$1" | tr , ' '); do
  case $socket in /*) at=UNIX-CONNECT:$socket ;; *) at=TCP:$socket ;; esac
  level=$(echo show cli level | socat -t5 - "$at" 2>/dev/null) || { echo "HAProxy at $socket does not answer"; exit 1; }
  case $level in user | operator) echo "the socket $socket has the level $level, and needs the level admin"; exit 1 ;; esac
done
