# Fills the standby's disk while customers order. The shop must not notice, and the standby must follow again afterwards.
apiVersion: baton/v1
kind: Plan
metadata: {name: shop-full-standby, owner: shop-sre}
spec:
  defaults: {timeout: 1m}
  steps:
    - name: load
      description: Customers place orders, and keep the answers.
      region: north
      modes: [drill]
      lasts: 10m
      estimate: 1s
      command: [orders, keep-placing]
    - name: full
      needs: [load]
      region: west
      lasts: 2m
      uses: fault-disk-full
      with: {path: /var/lib/postgresql/15/main}
    - name: exhausted
      estimate: 10s
      description: The standby needs room for a new table, and stops.
      needs: [full]
      region: east
      modes: [drill]
      wait: {until: {command: [orders, exhaust-standby]}, every: 1s}
    - name: endure
      description: The disk stays full while the steady state is checked.
      needs: [full, exhausted]
      wait: 10s
    - name: restart
      description: PostgreSQL stops when it cannot write. The fault is ending at this moment, so the first attempt may fail.
      needs: [endure]
      region: west
      modes: [drill]
      uses: postgres-start-standby
      with: {data: /var/lib/postgresql/15/main}
      retry: {attempts: 5, backoff: 1s}
    - name: follows
      needs: [restart]
      region: west
      modes: [drill]
      timeout: 30s
      uses: postgres-wait-streaming
      with: {host: 10.0.1.5, standby: west}
    - name: lost-orders
      estimate: 1s
      description: The primary has every acknowledged order.
      needs: [load, follows]
      region: north
      modes: [drill]
      idempotent: true
      command: [orders, count-lost, "0"]
      undo: {noop: {}}
