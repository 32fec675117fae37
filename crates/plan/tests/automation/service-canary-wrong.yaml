apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  regions: [east, west]
  active: [east]
  canary:
    http: {url: "http://${side.host}/health"}
