apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  sides: [{region: east, agent: east-1, host: a}, {region: west, agent: west-1, host: b}]
  with: {port: 7000}
  commands:
    status: [status, "${params.missing}"]
    promote: {command: [promote], timeout: soon}
    restart: [restart]
