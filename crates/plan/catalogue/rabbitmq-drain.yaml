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
    - !include rabbitmq-drain.sh
    - rabbitmq-drain
    - ${params.node}
    - ${params.limit}
  probe:
    command:
      - sh
      - -uc
      - !include rabbitmq-drain.probe.sh
      - rabbitmq-drain
      - ${params.node}
    timeout: 1m
  retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
  ready:
    command:
      - sh
      - -euc
      - !include rabbitmq-drain.ready.sh
      - rabbitmq-drain
      - ${params.node}
  timeout: 1m
  estimate: 5s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include rabbitmq-drain.undo.sh
      - rabbitmq-drain
      - ${params.node}
      - ${steps.rabbitmq-drain.outputs.before:-}
    retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
    timeout: 1m
