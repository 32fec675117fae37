# Moves the shop to west over a slow network while customers order. No order may be lost.
apiVersion: baton/v1
kind: Plan
metadata: {name: shop-slow-network, owner: shop-sre}
spec:
  params:
    lab: {type: string, description: the laboratory's folder}
  defaults: {timeout: 2m}
  steps:
    - name: load
      description: Customers place 20 orders a second, and keep the answers.
      region: north
      modes: [drill]
      lasts: 10m
      command: ["${params.lab}/steps/load", "${params.lab}"]
    - name: slow
      description: WAL from east arrives in west a second late.
      needs: [load]
      region: west
      lasts: 3m
      uses: fault-slow
      with: {to: 127.50.1.11, port: "5501", delay: 1s}
    - name: lag
      description: The standby falls behind.
      needs: [slow]
      wait: 3s
    - name: switchover
      needs: [slow, lag]
      modes: [drill]
      plan:
        name: shop-switchover
        params: {lab: "${params.lab}"}
    - name: lost-orders
      description: A switchover loses nothing.
      needs: [load, switchover]
      region: north
      modes: [drill]
      idempotent: true
      command: ["${params.lab}/steps/lost-orders", "${params.lab}", "0"]
      undo: {noop: {}}
