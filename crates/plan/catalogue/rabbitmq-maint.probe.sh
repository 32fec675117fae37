node=$1
case $(rabbitmqctl -q ${node:+-n "$node"} status --formatter json | tr -d ' \n') in
  *'"is_under_maintenance":true'*) ;;
  *'"is_under_maintenance":false'*) exit 1 ;;
  *) exit 2 ;;
esac
