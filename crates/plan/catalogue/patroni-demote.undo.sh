url=$1 leader=$2
. ./prelude.sh
case $(curl -fsS -m 5 "$leader/config" | tr -d ' ') in
  *'"standby_cluster":{'*) ;;
  *) echo "$leader is a primary, or does not answer: $url stays a standby" >&2; exit 1 ;;
esac
authorization | curl -fsS -m 10 -H @- -X PATCH "$url/config" -d '{"standby_cluster": null}' >&2
