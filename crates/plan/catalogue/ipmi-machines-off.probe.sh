for one in $(printf %s "$1" | tr , ' '); do
  case $(ipmitool -I lanplus -H "$one" -U "$2" -E chassis power status) in
    *"is off"*) ;;
    *"is on"*) echo "$one says that its machine is on" >&2; exit 1 ;;
    *) echo "$one does not answer" >&2; exit 2 ;;
  esac
done
