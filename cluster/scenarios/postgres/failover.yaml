# Does the work around the kit's move: it turns a silent region off, switches the balancers, moves the name, and makes a backup.
#
#   baton service move shop --to REGION --wait
#
# accept B111: the child plan promotes, and moves the home of the dataset
# accept B104: the child plan takes the lock of the service for the whole run
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-failover
  owner: shop-sre
  description: Move the database and its clients to the other region.
spec:
  pattern: warm-standby
  objectives: {rto: 15m, rpo: 30s}
  data: [shop]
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
    - name: foresee-loss
      description: The silent region may still serve, and then loses more with every second. An override turns it off.
      when: &silent params.from in run.silent
      # The kit counts the loss until the power is off, which adds the time of the silence.
      gate: data.shop[params.to].loss_ms <= (objectives.rpo - 15.0) * 1000.0
      timeout: 4h
    # The gate can wait for hours, so the checks follow it. Nothing is stopped unless the new region can take over.
    - name: check-standby
      needs: [foresee-loss]
      onFailure: stop
      uses: postgres-check-standby
      with: &database {host: "${params.to-host}"}
    - name: open-new
      description: No client comes until the name has moved.
      needs: [foresee-loss]
      onFailure: stop
      uses: haproxy-ready
      with: &balancer {socket: "127.0.0.1:9999", server: shop/database}
    - name: power-off
      description: Nobody in the old region answers, but its database may still take writes.
      needs: [check-standby, open-new]
      when: *silent
      isolates: {region: "${params.from}", scope: machines}
      idempotent: true
      command: [power-switch, "${params.from}", "off"]
      probe: {command: [power-switch, "${params.from}", is-off]}
      timeout: 1m
      estimate: 1s
      undo: {noop: {}}
    - name: database
      needs: [power-off]
      plan: {name: shop-move, params: {from: "${params.from}", to: "${params.to}"}}
      estimate: 10s
    - name: close-old
      description: Clients that still have the old address get no connection. The region may be gone.
      needs: [database]
      region: ${params.from}
      optional: true
      uses: haproxy-maint
      with: *balancer
    - name: balancer-up
      needs: [database]
      uses: haproxy-wait-up
      with: *balancer
    - name: move-dns
      needs: [balancer-up]
      uses: dns-shift
      with: {server: "${params.name-server}", zone: shop.test, name: db.shop.test, from: "${params.from-host}", to: "${params.to-host}"}
    # accept B204: a checkpoint changes no data
    - name: checkpoint
      description: A backup is refused until the control file has the new timeline.
      needs: [database]
      uses: postgres-checkpoint
      with: *database
    - name: backup
      needs: [checkpoint, move-dns]
      elsewhere: false
      uses: pgbackrest-backup
      with: {stanza: shop, config: /etc/pgbackrest.conf}
