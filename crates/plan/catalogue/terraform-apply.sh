export TF_IN_AUTOMATION=1
# Terraform looks for it from the directory.
case $2 in /*) file=$2 ;; *) file=$1/$2 ;; esac
[ -f "$file" ] || { echo "there is no saved plan $file" >&2; exit 75; }
plan=$(cksum <"$file")
terraform -chdir="$1" apply -input=false -no-color -lock-timeout="$3" "$2"
# It is applied, whether that can be written down or not.
(echo "$plan" >"$file.applied") || :
