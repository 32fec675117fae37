apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  uses: haproxy
  with: {balancers: [10.0.1.2:9999, /run/haproxy/admin.sock]}
  sides: [{region: east, agent: east-1}, {region: west, agent: west-1}]
