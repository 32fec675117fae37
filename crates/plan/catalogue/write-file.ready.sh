if [ -L "$1" ]; then set -- "$(readlink -f -- "$1")"; fi
[ ! -e "$1" ] || [ -f "$1" ] || { echo "$1 is no regular file"; exit 1; }
directory=$(dirname -- "$1")
[ -d "$directory" ] && [ -w "$directory" ] || { echo "$directory does not exist or cannot be written to"; exit 1; }
