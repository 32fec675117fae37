# Cuts the primary database off while customers order. The plan repairs nothing: a trigger must start the failover.
apiVersion: baton/v1
kind: Plan
metadata: {name: shop-cut-database, owner: shop-sre}
spec:
  defaults: {timeout: 2m}
  steps:
    - name: load
      description: Customers place orders, and keep the answers.
      region: north
      modes: [drill]
      lasts: 10m
      estimate: 1s
      command: [orders, keep-placing]
    - name: cut
      description: Nothing reaches the database in east. The cut ends when the failover starts.
      needs: [load]
      region: east
      lasts: 1m
      uses: fault-cut
      with: {to: 10.0.0.0/16, port: "5432"}
    - name: moved
      estimate: 10s
      needs: [cut]
      region: north
      modes: [drill]
      timeout: 1m
      wait:
        until: {postgres: {host: db.shop.test, port: 5000, user: postgres, sql: "SELECT inet_server_addr() = '10.0.2.5'"}}
        every: 1s
        stableFor: 2s
    - name: lost-orders
      estimate: 1s
      description: The failover may lose less than two seconds of orders.
      needs: [load, moved]
      region: north
      modes: [drill]
      idempotent: true
      command: [orders, count-lost, "2"]
      undo: {noop: {}}
