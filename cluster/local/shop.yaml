# The service of `baton demo`: the shop takes orders in one region at most.
apiVersion: baton/v1
kind: Service
metadata: {name: shop, owner: demo}
spec:
  regions: [east, west]
  active: [east]
  limits: {atMost: 1}
