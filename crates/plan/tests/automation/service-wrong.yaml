apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  regions: [east, west]
  active: [wets]
  data: [orders, orders]
  check: {command: [./is-active, "${params.to}"], every: 10ms}
