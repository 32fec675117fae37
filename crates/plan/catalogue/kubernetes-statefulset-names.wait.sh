for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 name=$3 from=$4 command=$5
found=$(kube get statefulset "$name" -o 'jsonpath={.spec.replicas} {.spec.serviceName} {.spec.ordinals.start}') || exit 2
set -f
set -- $found
[ "$1" != 0 ] || { echo "$name has 0 replicas; scale it up" >&2; exit 1; }
[ $# -ge 2 ] || { echo "$name names no service" >&2; exit 2; }
first=${3:-0} last=$((${3:-0} + $1 - 1)) service=$2
for number in $(seq "$first" "$last"); do
  IFS=,
  # shellcheck disable=SC2046 # Each word is an argument.
  set -- $(printf %s "$command" | sed "s/{}/$name-$number.$service/g")
  unset IFS
  kube exec "${from:-$name-$first}" -- "$@" >/dev/null || { echo "$name-$number.$service does not answer" >&2; exit 1; }
done
