rabbitmqctl -q ${1:+-n "$1"} list_vhosts >/dev/null ||
  { echo "rabbitmqctl cannot use ${1:-the local node}: check that RabbitMQ runs, and the agent's Erlang cookie" >&2; exit 1; }
