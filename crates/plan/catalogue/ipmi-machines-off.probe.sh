. ./prelude.sh
are_machines_off "$1" "$2"
