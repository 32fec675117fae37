findmnt --mountpoint "$1" >/dev/null || { echo "nothing is mounted at $1" >&2; exit 1; }
file=$1/$2/.baton-$(uname -n)
date | dd of="$file" conv=fsync status=none
rm -f "$file"
