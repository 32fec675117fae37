names=$(rabbitmqctl -q ${1:+-n "$1"} list_queues -p "$2" name --no-table-headers) ||
  { echo "rabbitmqctl cannot list the queues of $2: check that RabbitMQ runs, and the agent's Erlang cookie" >&2; exit 1; }
printf %s "$names" | grep -qxE -e "$3" || { echo "no queue in $2 matches $3" >&2; exit 1; }
