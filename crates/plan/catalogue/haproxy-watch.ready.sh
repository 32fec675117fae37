. ./prelude.sh
require_plain_words "$@"
for one in $(printf %s "$1" | tr , ' '); do
  tell_balancer "$one" "show servers state $2" | grep -q '^# be_id' || { echo "HAProxy at $one does not answer, or has no backend $2" >&2; exit 1; }
done
