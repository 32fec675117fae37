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
    - !include rabbitmq-resume.sh
    - rabbitmq-resume
    - ${params.node}
    - ${params.limit}
  retry: {attempts: 3, backoff: 1s, maxBackoff: 10s}
  ready:
    command:
      - sh
      - -euc
      - !include rabbitmq-resume.ready.sh
      - rabbitmq-resume
      - ${params.node}
  timeout: 2m
  estimate: 5s
