# The region in which the shop takes orders. The plans read their direction from it, and cannot make a second primary.
apiVersion: baton/v1
kind: Service
metadata: {name: shop, owner: shop-sre}
spec:
  regions: [east, west]
  active: [east]
  limits: {atMost: 1}
