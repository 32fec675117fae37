# Rehearses a move over a slow network while customers order. The shop must not notice.
apiVersion: baton/v1
kind: Plan
metadata: {name: shop-slow-network, owner: shop-sre}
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
    - name: slow
      description: WAL from east arrives in west a second late.
      needs: [load]
      region: west
      lasts: 3m
      uses: fault-slow
      with: {to: 10.0.1.5, port: "5432", delay: 1s}
    - name: lag
      description: The standby falls behind.
      needs: [slow]
      wait: 3s
    - name: rehearsal
      estimate: 10s
      description: In a drill, the kit's move waits until the standby has caught up, and promotes a throwaway copy of it.
      needs: [slow, lag]
      modes: [drill]
      plan: shop-move
    - name: lost-orders
      estimate: 1s
      description: The primary has every acknowledged order.
      needs: [load, rehearsal]
      region: north
      modes: [drill]
      idempotent: true
      command: [orders, count-lost, "0"]
      undo: {noop: {}}
