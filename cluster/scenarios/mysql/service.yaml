apiVersion: baton/v1
kind: Service
metadata: {name: orders, owner: shop-dba}
spec:
  regions: [east, west]
  active: [east]
  limits: {atMost: 1}
  data: [orders]
  check: {every: 3s, command: [baton-mysql, is-primary, "${params.region}"]}
