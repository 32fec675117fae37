. ./prelude.sh
regions=$3
fails_requests "$1" "$2" 2 "$4" "$5"
