# Blocks all publishers of a RabbitMQ cluster with a memory alarm, so that consumers can empty the queues. No message is lost.
# `rabbitmq-depth` waits until the queues are empty.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      the node's memory limit is 0, which is how publishers are blocked.
# Ready:      RabbitMQ runs on the node, and accepts the agent's Erlang cookie, which grants every right.
# Undo:       restores the memory limit in the output `before`.
# Traps:      a consumer that publishes on the same connection is blocked too, so give it a separate one.
#             The alarm of this one node blocks the whole cluster. A restart of the node ends it.
# Tested:     against RabbitMQ 3.10 and 4.2; the check of readiness with a stub.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: rabbitmq-drain
  description: Stops all publishers of a RabbitMQ cluster, so that its queues run empty.
spec:
  params:
    node: {type: string, default: "", description: "The node, such as `rabbit@mq-1`; the one of the agent's host without it."}
    limit: {type: string, pattern: "(0\\.[0-9]+|1|absolute [0-9]+[kMG]?i?B?)?", default: "", description: "The memory limit to go back to, should the node have 0 already; the configured one without it."}
  outputs:
    before: The memory limit before, as `rabbitmqctl set_vm_memory_high_watermark` takes it.
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - |
      for value in "$2"; do case $value in *-*) echo "$value is no memory limit" >&2; exit 75 ;; esac; done
      node=$1 limit=$2
      usual() { rabbitmqctl -q $${node:+-n "$node"} eval 'application:get_env(rabbit, vm_memory_high_watermark).' | tr -d ' "{}' | sed 's/^ok,//; s/^relative,//; s/,/ /'; }
      ctl() { rabbitmqctl -q $${node:+-n "$node"} "$@"; }
      said=$(ctl status --formatter json | tr -d ' \n')
      before=$(printf %s "$said" | sed -n 's/.*"vm_memory_high_watermark_setting":{"\([a-z]*\)":"\{0,1\}\([^"}]*\).*/\1 \2/p')
      before=$${before#relative }
      case $before in
        '') echo "the node does not report its memory limit" >&2; exit 1 ;;
        # An earlier attempt's.
        0 | 0.0) before=$${limit:-$(usual)} ;;
      esac
      echo "before=$before" >>"$BATON_OUTPUT"
      ctl set_vm_memory_high_watermark 0
    - rabbitmq-drain
    - ${params.node}
    - ${params.limit}
  probe:
    command:
      - sh
      - -uc
      - |
        node=$1
        said=$(rabbitmqctl -q $${node:+-n "$node"} status --formatter json | tr -d ' \n')
        case $said in
          *'"vm_memory_high_watermark_setting":{"relative":0}'* | *'"vm_memory_high_watermark_setting":{"relative":0.0}'*) ;;
          *'"vm_memory_high_watermark_setting":'*) exit 1 ;;
          *) exit 2 ;;
        esac
      - rabbitmq-drain
      - ${params.node}
    timeout: 1m
  retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
  ready:
    command:
      - sh
      - -euc
      - |
        rabbitmqctl -q $${1:+-n "$1"} list_vhosts >/dev/null ||
          { echo "rabbitmqctl cannot use $${1:-the local node}: check that RabbitMQ runs, and the agent's Erlang cookie" >&2; exit 1; }
      - rabbitmq-drain
      - ${params.node}
  timeout: 1m
  estimate: 5s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - |
        node=$1 limit=$2
        usual() { rabbitmqctl -q $${node:+-n "$node"} eval 'application:get_env(rabbit, vm_memory_high_watermark).' | tr -d ' "{}' | sed 's/^ok,//; s/^relative,//; s/,/ /'; }
        # A limit in bytes is two words.
        rabbitmqctl -q $${node:+-n "$node"} set_vm_memory_high_watermark $${limit:-$(usual)}
      - rabbitmq-drain
      - ${params.node}
      - ${steps.rabbitmq-drain.outputs.before:-}
    retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
    timeout: 1m
