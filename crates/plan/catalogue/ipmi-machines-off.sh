. ./prelude.sh
failed=0
for one in $(printf %s "$1" | tr , ' '); do
  ipmitool -I lanplus -H "$one" -U "$2" -E chassis power off >&2 ||
    case $(ipmitool -I lanplus -H "$one" -U "$2" -E chassis power status) in *"is off"*) ;; *) failed=1 ;; esac
done
[ "$failed" = 0 ] || exit 1
until are_machines_off "$1" "$2"; do sleep 1; done
