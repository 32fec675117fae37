case $2 in *-*) echo "$2 is no memory limit" >&2; exit 75 ;; esac
node=$1 limit=$2
. ./prelude.sh
ctl() { rabbitmqctl -q ${node:+-n "$node"} "$@"; }
said=$(ctl status --formatter json | tr -d ' \n')
before=$(printf %s "$said" | sed -n 's/.*"vm_memory_high_watermark_setting":{"\([a-z]*\)":"\{0,1\}\([^"}]*\).*/\1 \2/p')
before=${before#relative }
case $before in
  '') echo "the node does not report its memory limit" >&2; exit 1 ;;
  # An earlier attempt's.
  0 | 0.0) before=${limit:-$(usual_watermark)} ;;
esac
echo "before=$before" >>"$BATON_OUTPUT"
ctl set_vm_memory_high_watermark 0
