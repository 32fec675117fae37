apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  uses: postgres
  sides:
    - {region: east-a, agent: east-a-1, host: db.example.com}
    - {region: east-b, agent: east-b-1, host: DB.example.com, with: {port: 5433}}
    - {region: west, agent: west-1, host: 10.0.2.7}
