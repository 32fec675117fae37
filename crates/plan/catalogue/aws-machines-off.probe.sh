for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
. ./prelude.sh
are_instances_off "$1" "$2"
