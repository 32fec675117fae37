# The driver `redis`, which also serves Valkey. Its scripts read these values from their environment.
params:
  port: {type: integer, min: 1, max: 65535, default: 6379, description: "The port of the server."}
  config: {type: string, pattern: "(/.+)?", default: "", description: "The file with which the server starts, such as /etc/redis/cache.conf. Default: the package's."}
  socket: {type: string, pattern: "(/.+)?", default: "", description: "The Unix socket of the server, such as /run/redis/cache.sock. Default: the one in `config`."}
  bin: {type: string, pattern: "(/[^:]+)?", default: "", description: "The directory with the server and its client, such as /opt/valkey/bin. Default: the agent's PATH."}
  user: {type: string, pattern: '\S*', default: "", description: "An ACL user with all commands, such as baton. Default: the default user."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
canary:
  command:
    run:
      - sh
      - -euc
      - !include redis-canary.sh
      - redis-canary
    env: {HOST: "${side.host}", PORT: "${side.port}", LOGIN: "${side.user}", BIN: "${side.bin}", SENDER: "${canary.region}"}
    secrets: {REDISCLI_AUTH: "${side.password}"}
commands:
  status:
    run:
      - sh
      - -euc
      - !include redis-status.sh
      - redis-status
    secrets: &secrets {REDISCLI_AUTH: "${params.password}"}
  start:
    run:
      - sh
      - -euc
      - !include redis-start.sh
      - redis-start
    secrets: *secrets
    timeout: 12h
  stop:
    run:
      - sh
      - -euc
      - !include redis-stop.sh
      - redis-stop
    secrets: *secrets
  promote:
    run:
      - sh
      - -euc
      - !include redis-promote.sh
      - redis-promote
    secrets: *secrets
  follow:
    run:
      - sh
      - -euc
      - !include redis-follow.sh
      - redis-follow
    secrets: *secrets
  prepare:
    run:
      - sh
      - -euc
      - !include redis-prepare.sh
      - redis-prepare
    secrets: *secrets
