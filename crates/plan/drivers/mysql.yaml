# The driver `mysql`. Its scripts read these values from their environment.
params:
  port: {type: integer, min: 1, max: 65535, default: 3306, description: "The port of the server."}
  config: {type: string, pattern: "(/.+)?", default: "", description: "The file with which the server starts, such as /etc/mysql/shop.cnf. Default: the server's usual files."}
  socket: {type: string, pattern: "(/.+)?", default: "", description: "The Unix socket of the server, such as /run/mysqld/shop.sock. Default: the package's."}
  bin: {type: string, pattern: "(/[^:]+)?", default: "", description: "The directory with mysql and mysqld, such as /opt/mysql/bin. Default: the agent's PATH."}
  user: {type: string, pattern: '[\w.-]{1,32}', default: root, description: "A user of the database with all privileges, who may connect from each side and agent, such as baton."}
  password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agents read the password: env:NAME or file:PATH."}
  tls: {type: string, pattern: "(/.+)?", default: "", description: "To verify the servers: a PEM file with their CA, such as /etc/ssl/db-ca.pem."}
  synchronous: {type: boolean, default: false, description: "Whether commits wait for any one replica, by semi-synchronous replication."}
  scratch: {type: string, pattern: "/.*", default: /var/tmp, description: "Where a side saves the transactions that it discards, such as /var/backups."}
canary:
  command:
    run:
      - sh
      - -euc
      - !include mysql-canary.sh
      - mysql-canary
    env: {HOST: "${side.host}", PORT: "${side.port}", LOGIN: "${side.user}", BIN: "${side.bin}", SENDER: "${canary.region}", CA: "${side.tls}"}
    secrets: {MYSQL_PWD: "${side.password}"}
commands:
  status:
    run:
      - sh
      - -euc
      - !include mysql-status.sh
      - mysql-status
    secrets: &secrets {MYSQL_PWD: "${params.password}"}
  start:
    run:
      - sh
      - -euc
      - !include mysql-start.sh
      - mysql-start
    secrets: *secrets
    timeout: 12h
  stop:
    run:
      - sh
      - -euc
      - !include mysql-stop.sh
      - mysql-stop
    secrets: *secrets
  promote:
    run:
      - sh
      - -euc
      - !include mysql-promote.sh
      - mysql-promote
    secrets: *secrets
    timeout: 12h
  follow:
    run:
      - sh
      - -euc
      - !include mysql-follow.sh
      - mysql-follow
    secrets: *secrets
  prepare:
    run:
      - sh
      - -euc
      - !include mysql-prepare.sh
      - mysql-prepare
    secrets: *secrets
  synchronize:
    run:
      - sh
      - -euc
      - !include mysql-synchronize.sh
      - mysql-synchronize
    secrets: *secrets
    timeout: 30s
