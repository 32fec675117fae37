for value; do case $value in *[\;!\\[:cntrl:]]* | "${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
for one in $(printf %s "$2" | tr , ' '); do
  said=$(printf 'get weight %s\n' "${one%=*}" | socat -t5 - "$at") || exit 2
  case $said in "${one#*=} "*) ;; [0-9]*) exit 1 ;; *) exit 2 ;; esac
done
