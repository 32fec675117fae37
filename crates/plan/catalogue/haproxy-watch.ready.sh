for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
for one in $(printf %s "$1" | tr , ' '); do
  case $one in /*) at=UNIX-CONNECT:$one ;; *) at=TCP:$one,connect-timeout=3 ;; esac
  echo "show servers state $2" | socat -t3 -T3 - "$at" | grep -q '^# be_id' ||
    { echo "HAProxy at $one does not answer, or has no backend $2" >&2; exit 1; }
done
