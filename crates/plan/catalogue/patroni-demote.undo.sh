url=$1 leader=$2
. ./prelude.sh
case $(curl -fsS -m 5 "$leader/config" | tr -d ' ') in
  *'"standby_cluster":{'*) ;;
  *) echo "$leader is a primary, or does not answer: $url stays a standby" >&2; exit 1 ;;
esac
authorization | curl -fsS -m 10 -H @- -X PATCH "$url/config" -d '{"standby_cluster": null}' >&2
# Only a server that takes writes reports a `location`.
until curl -fs -m 5 "$url/patroni" | grep -q '"location"'; do sleep 0.2; done
