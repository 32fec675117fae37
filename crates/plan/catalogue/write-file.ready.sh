directory=$(dirname -- "$1")
[ -d "$directory" ] && [ -w "$directory" ] || { echo "$directory does not exist or cannot be written to"; exit 1; }
