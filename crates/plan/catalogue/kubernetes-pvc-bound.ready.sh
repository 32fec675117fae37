for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2
require_right get persistentvolumeclaims
check_in_part_without "persistentvolumeclaim/$3"
