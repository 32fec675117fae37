for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2
require_right get pods
require_right create pods --subresource=exec
case $3 in */*) check_in_part_without "$3" ;; *) check_in_part_without "pod/$3" ;; esac
