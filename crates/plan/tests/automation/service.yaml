apiVersion: baton/v1
kind: Service
metadata: {name: shop, owner: shop-sre}
spec:
  regions: [east, west]
  active: [east]
  limits: {atMost: 1}
  data: [orders]
  check: {command: [./is-active, "${params.region}"], agent: "${params.region}-1", every: 5s, timeout: 2s}
