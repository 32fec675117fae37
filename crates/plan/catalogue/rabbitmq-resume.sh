case $2 in *-*) echo "$2 is no memory limit" >&2; exit 75 ;; esac
node=$1 limit=$2
. ./prelude.sh
# A limit in bytes is two words.
rabbitmqctl -q ${node:+-n "$node"} set_vm_memory_high_watermark ${limit:-$(usual_watermark)}
rabbitmq-upgrade -q ${node:+-n "$node"} revive
