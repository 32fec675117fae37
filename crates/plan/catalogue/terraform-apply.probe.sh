case $2 in /*) file=$2 ;; *) file=$1/$2 ;; esac
plan=$(cksum <"$file") && [ "$plan" = "$(cat -- "$file.applied")" ] || exit 2
