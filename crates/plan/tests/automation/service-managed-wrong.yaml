apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  uses: postgres
  with: {prot: 5432, synchronous: maybe}
  failover: always
  active: [east]
  sides:
    - {region: east, agent: east-1, host: 10.0.1.7}
    - {region: east, agent: east-1, host: 10.0.1.7, with: {data: relative}}
