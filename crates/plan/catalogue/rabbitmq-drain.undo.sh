node=$1 limit=$2
. ./prelude.sh
# A limit in bytes is two words.
rabbitmqctl -q ${node:+-n "$node"} set_vm_memory_high_watermark ${limit:-$(usual_watermark)}
