for value; do case $value in *[\;!\\[:cntrl:]]* | "${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
weights=$2 before=$3 found='' orders=''
. ./prelude.sh
for one in $(printf %s "$weights" | tr , ' '); do
  server=${one%=*} weight=${one#*=}
  # Such as `40 (initial 100)`; anything else is an error in words.
  said=$(ask_haproxy "get weight $server")
  case $said in [0-9]*) ;; *) echo "HAProxy says of $server: $said" >&2; exit 1 ;; esac
  now=${said%% *}
  if [ "$now" = "$weight" ] && [ "${BATON_ATTEMPT:-1}" -gt 1 ]; then now=${said#*initial }; now=${now%%)*}; fi
  found=$found${found:+,}$server=$now orders="$orders${orders:+;}set weight $server $weight"
done
echo "before=${before:-$found}" >>"$BATON_OUTPUT"
# All in one request; HAProxy says something only if it refuses.
said=$(ask_haproxy "$orders")
[ -z "$said" ] || { echo "HAProxy says: $said" >&2; exit 1; }
