# For the pictures of the console: a failover that stops at a question. `scripts/screenshots` runs it.
apiVersion: baton/v1
kind: Plan
metadata: {name: shop-failover, owner: shop, description: Moves the shop from one region to another.}
spec:
  params:
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
  objectives: {rto: 15m}
  onFailure: pause
  steps:
    - {name: isolate-east, region: north, deactivates: {service: shop, region: "${params.from}"}, idempotent: true, estimate: 40s, command: sleep 1}
    - {name: fence-db, region: "${params.from}", idempotent: true, optional: true, estimate: 20s, command: exit 1}
    - {name: drain-east, region: "${params.from}", when: run.mode == "graceful", idempotent: true, command: "true"}
    - {name: open-incident, region: north, idempotent: true, estimate: 2s, command: "true"}
    - name: catch-up
      needs: [isolate-east, fence-db, drain-east]
      region: ${params.to}
      idempotent: true
      estimate: 3m
      command: echo the standby is 12 MB behind; sleep 2
    - {name: lag-gate, needs: [catch-up], gate: "true"}
    - name: promote-db
      needs: [lag-gate]
      region: ${params.to}
      activates: shop
      idempotent: false
      estimate: 30s
      command: echo db-west is asked to become primary; sleep 1; kill -9 $$
    - {name: scale-app, needs: [catch-up], region: "${params.to}", idempotent: true, estimate: 2m, command: sleep 300}
    - {name: open-traffic, needs: [promote-db, scale-app], region: "${params.to}", idempotent: true, estimate: 40s, command: "true"}
    - {name: move-dns, needs: [open-traffic], region: north, idempotent: true, estimate: 2m, command: "true"}
    - name: restore-search
      needs: [catch-up]
      region: ${params.to}
      idempotent: true
      estimate: 30s
      forEach: {items: [a, b, c, d, e, f, g, h], parallel: 2}
      command: sleep 2
    - {name: verify-order, needs: [move-dns], region: "${params.to}", idempotent: true, estimate: 70s, command: "true"}
    - {name: tell-customers, needs: [open-incident, verify-order, restore-search], region: north, idempotent: true, command: "true"}
