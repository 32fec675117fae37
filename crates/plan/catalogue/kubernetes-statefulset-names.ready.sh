for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2
kube get statefulset "$3" -o name
require_right create pods --subresource=exec
