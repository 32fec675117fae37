apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  uses: postgres
  sides:
    - {region: east, agent: east-1, host: 10.0.1.7, failover: never}
    - {region: west, agent: west-1, host: 10.0.2.7}
