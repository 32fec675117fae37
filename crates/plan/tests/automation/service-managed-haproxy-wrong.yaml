apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  uses: haproxy
  sides: [{region: east, agent: east-1}, {region: west, agent: west-1}]
