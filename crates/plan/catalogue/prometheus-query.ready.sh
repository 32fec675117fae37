. ./prelude.sh
ask_prometheus "$1" "$2" "$3" 10
