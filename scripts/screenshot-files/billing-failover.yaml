# For the pictures of the console: a plan that is not ready. `scripts/screenshots` registers it.
apiVersion: baton/v1
kind: Plan
metadata: {name: billing-failover, owner: billing}
spec:
  objectives: {rto: 10m}
  params:
    from: {type: region, default: "${services.billing.active}"}
    to: {type: region, default: "${services.billing.standby}"}
  steps:
    - {name: fence, region: north, deactivates: {service: billing, region: "${params.from}"}, idempotent: true, estimate: 5s, command: "true"}
    - {name: promote, needs: [fence], region: "${params.to}", activates: billing, idempotent: true, estimate: 2m, command: [/opt/billing/promote]}
