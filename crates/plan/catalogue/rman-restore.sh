for value in "$2" "$4"; do case $value in *[\;\\]*) echo "$value has a character that is special to RMAN" >&2; exit 75 ;; esac; done
said=$({
  echo "RUN {"
  channel=0
  while [ "$channel" -lt "$3" ]; do
    channel=$((channel + 1))
    echo "  ALLOCATE CHANNEL c$channel DEVICE TYPE $4;"
  done
  [ -z "$2" ] || echo "  SET UNTIL $2;"
  echo "  RESTORE DATABASE;"
  echo "  RECOVER DATABASE;"
  echo "}"
} | rman target "$1")
status=$?
printf '%s\n' "$said"
[ "$status" = 0 ] || { printf '%s\n' "$said" | grep '^RMAN-' | tail -n 1 >&2; exit 1; }
# RMAN that reads a script from a pipe ends with 0 after some errors, such as one in the script. Each has this heading.
! printf '%s\n' "$said" | grep -q -e '^RMAN-03' -e '^RMAN-00569' || { printf '%s\n' "$said" | grep '^RMAN-' | tail -n 1 >&2; exit 1; }
