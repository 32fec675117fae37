apiVersion: baton/v1
kind: Plan
metadata: {name: services}
spec:
  params:
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
  steps:
    - {name: fence, region: "${params.from}", manual: Stop the old primary., deactivates: shop}
    - {name: promote, needs: [fence], region: "${params.to}", idempotent: true, command: [./promote], activates: shop}
    - name: switch
      needs: [promote]
      when: services.web.regions[params.to] != "active"
      region: north
      idempotent: true
      command: [./switch]
      deactivates: {service: web, region: "${params.from}"}
      activates: {service: web, region: "${params.to}"}
