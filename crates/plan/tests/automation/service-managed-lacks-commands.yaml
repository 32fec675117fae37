apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  sides: [{region: east, agent: east-1}, {region: west, agent: west-1}, {region: north, agent: north-1}]
  commands:
    status: [status, "${params.missing}"]
    promote: {command: [promote], timeout: soon}
    restart: [restart]
