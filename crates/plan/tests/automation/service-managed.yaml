apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  beside: orders
  sides: [{region: east, agent: east-1}, {region: west, agent: west-1}]
  commands: {status: [status], start: [start], stop: [stop]}
