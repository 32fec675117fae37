# Does the work around the kit's move: it closes the old balancer, turns a silent region off, moves the name, and makes a backup.
#
#   baton run start shop-failover --mode graceful --wait
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-failover
  owner: shop-sre
  description: Move the database and its clients to the other region.
spec:
  pattern: warm-standby
  objectives: {rto: 15m}
  # The backup is no part of the outage.
  clock: {stop: move-dns}
  params:
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
    host-east: {type: string, default: 10.0.1.5}
    host-west: {type: string, default: 10.0.2.5}
    from-host: {type: string, default: "${params.host-${params.from}}"}
    to-host: {type: string, default: "${params.host-${params.to}}"}
    name-server: {type: string, default: "10.0.3.5:53"}
  rules: [params.from != params.to]
  regionLoss: {after: 5s, agree: 2}
  defaults: {region: "${params.to}"}
  onFailure: pause
  steps:
    - name: close-old
      description: Clients that still have the old address get no connection. The region may be gone.
      region: ${params.from}
      optional: true
      uses: haproxy-maint
      with: &balancer {socket: "127.0.0.1:9999", server: shop/database}
    - name: power-off
      description: Nobody in the old region answers, but its database may still take writes.
      when: params.from in run.silent
      isolates: {region: "${params.from}", scope: machines}
      idempotent: true
      command: [power-switch, "${params.from}", "off"]
      probe: {command: [power-switch, "${params.from}", is-off]}
      timeout: 1m
      estimate: 1s
      undo: {noop: {}}
    - name: database
      needs: [close-old, power-off]
      plan: {name: shop-move, params: {from: "${params.from}", to: "${params.to}"}}
      estimate: 10s
    - name: open-new
      needs: [database]
      uses: haproxy-ready
      with: *balancer
    - name: balancer-up
      needs: [open-new]
      uses: haproxy-wait-up
      with: *balancer
    - name: move-dns
      needs: [balancer-up]
      uses: dns-shift
      with: {server: "${params.name-server}", zone: shop.test, name: db.shop.test, from: "${params.from-host}", to: "${params.to-host}"}
    - name: checkpoint
      description: A backup is refused until the control file has the new timeline.
      needs: [database]
      uses: postgres-checkpoint
      with: {host: "${params.to-host}"}
    - name: backup
      needs: [checkpoint, move-dns]
      elsewhere: false
      uses: pgbackrest-backup
      with: {stanza: shop, config: /etc/pgbackrest.conf}
