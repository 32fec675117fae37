# The region whose Patroni cluster has the primary.
apiVersion: baton/v1
kind: Service
metadata: {name: shop-db, owner: shop-sre}
spec:
  regions: [east, west]
  active: [east]
  limits: {atMost: 1}
