for value; do case $value in *[\;!\\[:cntrl:]]* | "${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
weights=,$2, before=$3
. ./prelude.sh
# Where only the probe says that it happened, nobody knows the weights before: all of the configured one is the best there is.
[ -n "$before" ] || before=$(printf %s "$2" | sed 's/=[0-9]*/=100%/g')
for one in $(printf %s "$before" | tr , ' '); do
  server=${one%=*} now=$(ask_haproxy "get weight ${one%=*}")
  case $weights in
    *",$server=${now%% *},"*) said=$(ask_haproxy "set weight $server ${one#*=}") ;;
    *) echo "$server has another weight by now, $now: left as it is"; continue ;;
  esac
  [ -z "$said" ] || { echo "HAProxy says: $said" >&2; exit 1; }
done
