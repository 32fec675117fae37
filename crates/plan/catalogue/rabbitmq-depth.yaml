# Waits until each of the RabbitMQ queues holds at most `max` messages, including unacknowledged ones.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      the agent can list the queues, and one of them matches.
# Undo:       none is needed.
# Traps:      without consumers, the step times out. Its log shows the counts. A queue that does not answer counts as too long.
#             Exit 3: no queue matches, or the virtual host does not exist.
# Tested:     against RabbitMQ 3.10 and 4.2; the check of readiness with a stub.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: rabbitmq-depth
  description: Waits until queues of a RabbitMQ are nearly empty, and says how long they are.
spec:
  params:
    node: {type: string, default: "", description: "The node, such as `rabbit@mq-1`; the one of the agent's host without it."}
    vhost: {type: string, default: /, description: "The virtual host."}
    queues: {type: string, default: ".*", description: "Their names, as an extended regular expression for the whole name."}
    max: {type: integer, min: 0, default: "0", description: "How many messages each of them may hold."}
    poll: {type: integer, min: 0, max: 600, default: "2", description: "Seconds between two polls."}
  outputs:
    queues: How many queues matched.
    messages: How many messages they hold together.
  idempotent: true
  command:
    - sh
    - -euc
    - !include rabbitmq-depth.sh
    - rabbitmq-depth
    - ${params.node}
    - ${params.vhost}
    - ${params.queues}
    - ${params.max}
    - ${params.poll}
  ready:
    command:
      - sh
      - -euc
      - !include rabbitmq-depth.ready.sh
      - rabbitmq-depth
      - ${params.node}
      - ${params.vhost}
      - ${params.queues}
  timeout: 30m
  estimate: 1m
  # It changes nothing that would stay.
  undo: {noop: {}}
