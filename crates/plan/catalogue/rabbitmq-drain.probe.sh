node=$1
said=$(rabbitmqctl -q ${node:+-n "$node"} status --formatter json | tr -d ' \n')
case $said in
  *'"vm_memory_high_watermark_setting":{"relative":0}'* | *'"vm_memory_high_watermark_setting":{"relative":0.0}'*) ;;
  *'"vm_memory_high_watermark_setting":'*) exit 1 ;;
  *) exit 2 ;;
esac
