apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  regions: [east, west]
  active: [east, west]
  limits: {atMost: 1, atleast: 1}
