command -v ipmitool >/dev/null || { echo "ipmitool is not installed" >&2; exit 1; }
for one in $(printf %s "$1" | tr , ' '); do
  ipmitool -I lanplus -H "$one" -U "$2" -E chassis power status || { echo "$one does not answer, or refuses the user $2" >&2; exit 1; }
done
