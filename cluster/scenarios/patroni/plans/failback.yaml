# After a lost region has returned: its database is copied anew, and then the primary moves back to it.
#
#   baton run start shop-db-failback --mode graceful --param data=DIRECTORY --wait
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-db-failback
  owner: shop-sre
  description: Rebuild the database of a region that was lost, and move the primary back.
  labels: {service: shop}
spec:
  params:
    home: {type: region, default: "${services.shop-db.standby}"}
    now: {type: region, default: "${services.shop-db.active}"}
    data: {type: string, description: The data directory of the database in the region that was lost.}
  rules: [params.home != params.now]
  defaults: {region: "${params.now}", timeout: 2m}
  onFailure: pause
  steps:
    - name: now-leads
      description: What is thrown away next must not be the only copy.
      wait: {until: {http: {url: "http://pg.${params.now}.shop:8008/primary", absent: [503]}}, every: 500ms}
      timeout: 10s
      estimate: 100ms
    - name: stand-by
      description: The old primary still believes that it leads.
      needs: [now-leads]
      region: ${params.home}
      idempotent: true
      strict: true
      http:
        url: http://pg.${params.home}.shop:8008/config
        method: PATCH
        headers: {Authorization: {secret: env:PATRONI_AUTHORIZATION}}
        json:
          standby_cluster: {host: "pg.${params.now}.shop", port: 5432, create_replica_methods: [copy]}
          postgresql: {parameters: {synchronous_standby_names: ""}}
      estimate: 100ms
      undo: {noop: {}}
    # accept B204: the old data are gone
    - name: rebuild
      needs: [stand-by]
      region: ${params.home}
      deactivates: shop-db
      uses: patroni-rebuild
      with: {url: "http://pg.${params.home}.shop:8008", data: "${params.data}"}
    - name: follows
      needs: [rebuild]
      uses: postgres-wait-streaming
      with: {host: "pg.${params.now}.shop", standby: "pg-${params.home}", password: env:PGPASSWORD}
    - name: commits-wait
      description: From here on, no commit is acknowledged before the other region has it.
      needs: [follows]
      idempotent: true
      http:
        url: http://pg.${params.now}.shop:8008/config
        method: PATCH
        headers: {Authorization: {secret: env:PATRONI_AUTHORIZATION}}
        json: {postgresql: {parameters: {synchronous_standby_names: '"pg-${params.home}"'}}}
      estimate: 100ms
      undo: {noop: {}}
    - name: they-do
      needs: [commits-wait]
      wait:
        until:
          postgres:
            host: pg.${params.now}.shop
            user: postgres
            password: {secret: env:PGPASSWORD}
            sql: SELECT count(*) > 0 FROM pg_stat_replication WHERE sync_state = 'sync'
        every: 200ms
      estimate: 1s
    - name: all-is-there
      description: A commit that has waited proves that everything before it has arrived.
      needs: [they-do]
      uses: postgres-verify-write
      with: {host: "pg.${params.now}.shop", password: env:PGPASSWORD}
    - name: home-knows
      description: The gate of `shop-db-move` asks for it, should the region that leads now be lost.
      needs: [all-is-there]
      region: ${params.home}
      idempotent: true
      http:
        url: http://pg.${params.home}.shop:8008/config
        method: PATCH
        headers: {Authorization: {secret: env:PATRONI_AUTHORIZATION}}
        json: {postgresql: {parameters: {synchronous_standby_names: '"pg-${params.now}"'}}}
      estimate: 100ms
      undo: {noop: {}}
    - name: traffic-allowed
      needs: [home-knows]
      region: north
      uses: haproxy-ready
      with: {socket: "edge.shop:9999", server: "shop/${params.home}"}
    - name: move-home
      needs: [traffic-allowed]
      plan: {name: shop-db-move, params: {from: "${params.now}", to: "${params.home}"}}
      estimate: 10s
