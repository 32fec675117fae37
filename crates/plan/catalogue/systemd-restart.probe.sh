systemctl is-active --quiet -- "$1"
case $? in
  0) ;;
  3) systemctl show -p Type -- "$1" | grep -qx Type=oneshot && exit 2; exit 1 ;;
  *) exit 2 ;;
esac
