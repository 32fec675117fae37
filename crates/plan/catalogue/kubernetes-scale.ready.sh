for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2
kube get "$3" -o name
require_right patch "$3"
require_right patch "$3" --subresource=scale
require_right list pods
