apiVersion: baton/v1
kind: Plan
metadata: {name: services}
spec:
  params:
    to: {type: region, default: "${services.shop.passive}"}
  steps:
    - {name: ask, approval: Go on?, activates: shop}
    - {name: by-hand, manual: Promote it., activates: shop}
    - {name: both, region: west, idempotent: true, command: [x], activates: shop, deactivates: {service: shop}}
    - {name: typo, region: west, idempotent: true, command: [x], deactivates: {service: shop, region: "${params.form}"}}
    - {name: each, region: east, forEach: [a, b], idempotent: true, command: [x], deactivates: shop}
    - {name: state, gate: services.shop.active == "east"}
