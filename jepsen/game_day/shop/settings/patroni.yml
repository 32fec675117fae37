scope: stock
name: stock-$region
watchdog: {mode: "off"}
etcd3: {host: "127.0.0.1:2379"}
restapi: {listen: "$address:8008", connect_address: "$address:8008"}
bootstrap:
  initdb: [data-checksums]
  dcs:
    $role
    postgresql: {use_pg_rewind: true}
postgresql:
  listen: "$address:5433"
  connect_address: "$address:5433"
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/postgresql/stock
  pgpass: /var/lib/postgresql/stock.pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  basebackup: {checkpoint: fast}
  authentication:
    superuser: {username: postgres, password: $password}
    replication: {username: copier, password: $password}
  pg_hba:
    - local all postgres peer
    - local replication copier scram-sha-256
    - hostssl all,replication all 10.0.0.0/16 scram-sha-256
  parameters:
    unix_socket_directories: /var/run/postgresql
    ssl: "on"
    ssl_cert_file: /etc/ssl/shop/host.crt
    ssl_key_file: /etc/ssl/shop/postgres.key
