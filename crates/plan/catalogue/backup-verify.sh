case $3 in *[!0-9dhms]*) echo "$3 is no duration" >&2; exit 75 ;; esac
dir=$1 name=$2 limit=$3 least=$4 kind=$5
# Such as `1h30m` in seconds.
seconds=$(($(printf %s "$limit" | sed 's/[0-9]*ms//g; s/d/*86400+/g; s/h/*3600+/g; s/m/*60+/g; s/s/+/g')0))
path=$(find "$dir" -mindepth 1 -maxdepth 1 -name "$name" ! -name '.*' ! -name '*.sha256' ! -name '*.sha512' ! -name '*.md5' \
  -printf '%T@ %p\n' | sort -n | tail -n 1 | cut -d ' ' -f 2-)
[ -n "$path" ] || { echo "there is no backup $name in $dir" >&2; exit 3; }
# A directory is as old as the newest file in it.
written=$(find "$path" -type f -printf '%T@\n' | sort -n | tail -n 1)
[ -n "$written" ] || { echo "$path is empty" >&2; exit 5; }
age=$(($(date +%s) - ${written%.*}))
bytes=$(find "$path" -type f -printf '%s\n' | awk '{ all += $1 } END { printf "%.0f", all }')
{ printf 'path=%s\n' "$path"; echo "age_s=$age"; echo "bytes=$bytes"; } >>"$BATON_OUTPUT"
echo "$path has $bytes bytes and is $age s old"
[ "$age" -le "$seconds" ] || { echo "it is older than $limit" >&2; exit 4; }
[ "$bytes" -ge "$least" ] || { echo "it has less than $least bytes" >&2; exit 5; }
case $kind in
  none) exit 0 ;;
  *) if [ -d "$path" ]; then
    sums=$(printf %s "$kind" | tr a-z A-Z)SUMS
    (cd "$path" && "${kind}sum" --quiet --strict -c "$sums" >&2) || exit 6
  else
    # With or without the name after it.
    read -r wanted _ <"$path.$kind" || [ -n "${wanted:-}" ] || { echo "there is no checksum $path.$kind" >&2; exit 6; }
    found=$("${kind}sum" <"$path")
    [ "${found%% *}" = "$wanted" ] || { echo "its checksum is wrong" >&2; exit 6; }
  fi ;;
esac
