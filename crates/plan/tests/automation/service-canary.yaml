apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  regions: [east, west]
  active: [east]
  canary:
    http: {url: "http://shop.${side.region}.test/orders?from=${canary.region}", outputs: {count: /number}}
    from: [west, north]
    timeout: 5s
