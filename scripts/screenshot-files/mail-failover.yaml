# For the pictures of the console: a plan that is ready. `scripts/screenshots` registers it.
apiVersion: baton/v1
kind: Plan
metadata: {name: mail-failover, owner: mail}
spec:
  data: [mail]
  objectives: {rto: 5m}
  params:
    from: {type: region, default: "${services.mail.active}"}
    to: {type: region, default: "${services.mail.standby}"}
  steps:
    - {name: fence, region: north, deactivates: {service: mail, region: "${params.from}"}, idempotent: true, estimate: 5s, command: "true"}
    - {name: promote, needs: [fence], region: "${params.to}", activates: mail, idempotent: true, estimate: 70s, command: "true"}
