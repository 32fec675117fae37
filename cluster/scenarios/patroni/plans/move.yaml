# Moves the primary database to the other region. While both regions answer, it loses nothing and takes seconds:
#
#   baton run start shop-db-move --mode graceful --wait
#
# If the old region is lost, `database-lost.trigger.yaml` starts it.
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-db-move
  owner: shop-sre
  description: Move the primary database to the other region.
  labels: {service: shop}
spec:
  objectives: {rto: 1m, rpo: 0s}
  # That the old side follows again is no part of the outage.
  clock: {stop: verify-write}
  params:
    from: {type: region, default: "${services.shop-db.active}"}
    to: {type: region, default: "${services.shop-db.standby}"}
  rules: [params.from != params.to]
  # The alert needs as long, so the isolation need not wait.
  regionLoss: {after: 5s, agree: 2}
  defaults: {region: "${params.to}", timeout: 1m}
  onFailure: pause
  steps:
    - name: follows
      modes: [graceful]
      uses: postgres-wait-streaming
      with: {host: "pg.${params.from}.shop", standby: "pg-${params.to}", password: env:PGPASSWORD}
      timeout: 10s
    - name: demote
      needs: [follows]
      modes: [graceful]
      region: ${params.from}
      deactivates: shop-db
      uses: patroni-demote
      with: {url: "http://pg.${params.from}.shop:8008", leader: "http://pg.${params.to}.shop:8008", authorization: env:PATRONI_AUTHORIZATION}
    - name: isolate
      description: Nobody hears the old region, but its database may still take writes. Nothing is promoted before it is off the network.
      modes: [ungraceful]
      region: north
      isolates: ${params.from}
      idempotent: true
      command: [switch-port, "${params.from}", down]
      probe: {command: [switch-port, "${params.from}", is-down]}
      estimate: 200ms
      undo: {noop: {}}
    - name: no-traffic
      description: If the old region comes back, its database still believes that it is the primary.
      modes: [ungraceful]
      region: north
      uses: haproxy-maint
      with: {socket: "edge.shop:9999", server: "shop/${params.from}"}
    - name: setting
      modes: [ungraceful]
      idempotent: true
      http: {url: "http://pg.${params.to}.shop:8008/config", outputs: {names: /postgresql/parameters/synchronous_standby_names}}
      estimate: 100ms
      undo: {noop: {}}
    - name: nothing-is-lost
      description: Both sides have the setting, or neither. Each names only the other region's member, so every commit has waited for this standby.
      needs: [setting]
      modes: [ungraceful]
      gate: steps.setting.outputs.names == '"pg-' + params.from + '"'
      timeout: 15m
    # accept B204: the same plan the other way takes it back
    - name: promote
      needs: [demote, isolate, no-traffic, nothing-is-lost]
      activates: shop-db
      uses: patroni-promote
      with: {url: "http://pg.${params.to}.shop:8008", position: "${steps.demote.outputs.position:-lost}", authorization: env:PATRONI_AUTHORIZATION}
    - name: traffic
      needs: [promote]
      region: north
      uses: haproxy-wait-up
      with: {socket: "edge.shop:9999", server: "shop/${params.to}"}
    - name: verify-write
      needs: [traffic]
      region: north
      uses: postgres-verify-write
      with: {host: edge.shop, port: "5000", password: env:PGPASSWORD}
    - name: old-follows
      needs: [promote]
      modes: [graceful]
      uses: postgres-wait-streaming
      with: {host: "pg.${params.to}.shop", standby: "pg-${params.from}", password: env:PGPASSWORD}
