# Lets publishers into a RabbitMQ again, after `rabbitmq-drain`, and ends the maintenance of a node, after `rabbitmq-maint`.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none: a second time changes nothing.
# Ready:      RabbitMQ runs on the node, and accepts the agent's Erlang cookie, which grants every right.
# Undo:       none: drain it again.
# Traps:      queue leaders that moved to other nodes stay there; `rabbitmq-queues rebalance all` moves them back.
# Tested:     against RabbitMQ 3.10 and 4.2; the check of readiness with a stub.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: rabbitmq-resume
  description: Lets publishers and clients into a RabbitMQ again.
spec:
  params:
    node: {type: string, default: "", description: "The node, such as `rabbit@mq-1`; the one of the agent's host without it."}
    limit: {type: string, pattern: "(0\\.[0-9]+|1|absolute [0-9]+[kMG]?i?B?)?", default: "", description: "The node's memory limit: the output `before` of `rabbitmq-drain`. Without it, the configured one."}
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - |
      for value in "$2"; do case $value in *-*) echo "$value is no memory limit" >&2; exit 75 ;; esac; done
      node=$1 limit=$2
      usual() { rabbitmqctl -q $${node:+-n "$node"} eval 'application:get_env(rabbit, vm_memory_high_watermark).' | tr -d ' "{}' | sed 's/^ok,//; s/^relative,//; s/,/ /'; }
      # A limit in bytes is two words.
      rabbitmqctl -q $${node:+-n "$node"} set_vm_memory_high_watermark $${limit:-$(usual)}
      rabbitmq-upgrade -q $${node:+-n "$node"} revive
    - rabbitmq-resume
    - ${params.node}
    - ${params.limit}
  retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
  ready:
    command:
      - sh
      - -euc
      - |
        rabbitmqctl -q $${1:+-n "$1"} list_vhosts >/dev/null ||
          { echo "rabbitmqctl cannot use $${1:-the local node}: check that RabbitMQ runs, and the agent's Erlang cookie" >&2; exit 1; }
      - rabbitmq-resume
      - ${params.node}
  timeout: 2m
  estimate: 5s
