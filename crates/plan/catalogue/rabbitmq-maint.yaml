# Takes a RabbitMQ node out of service: it closes its listeners and all connections, publishers and consumers alike, and hands the
# leaders of its queues to other nodes.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      the node says that it is under maintenance.
# Ready:      RabbitMQ runs on the node, and accepts the agent's Erlang cookie, which grants every right.
# Undo:       ends the maintenance.
# Traps:      queues that no other node can take over become unreachable. Empty them first, with `rabbitmq-drain` and
#             `rabbitmq-depth`.
#             A restart puts the node back into service.
# Tested:     against RabbitMQ 3.10 and 4.2; the check of readiness with a stub.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: rabbitmq-maint
  description: Takes a RabbitMQ node out of service, and closes all its connections.
spec:
  params:
    node: {type: string, default: "", description: "The node, such as `rabbit@mq-1`; the one of the agent's host without it."}
  idempotent: true
  strict: true
  command: [sh, -euc, 'node=$1 && rabbitmq-upgrade -q $${node:+-n "$node"} drain', rabbitmq-maint, "${params.node}"]
  probe:
    command:
      - sh
      - -uc
      - !include rabbitmq-maint.probe.sh
      - rabbitmq-maint
      - ${params.node}
    timeout: 1m
  retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
  ready:
    command:
      - sh
      - -euc
      - !include rabbitmq-maint.ready.sh
      - rabbitmq-maint
      - ${params.node}
  timeout: 10m
  estimate: 10s
  undo:
    idempotent: true
    command: [sh, -euc, 'node=$1 && rabbitmq-upgrade -q $${node:+-n "$node"} revive', rabbitmq-maint, "${params.node}"]
    retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
    timeout: 2m
