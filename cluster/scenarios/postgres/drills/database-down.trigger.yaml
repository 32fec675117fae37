# Starts the failover when monitoring cannot reach the database in east.
apiVersion: baton/v1
kind: Trigger
metadata: {name: database-down, owner: shop-sre}
spec:
  when: {signal: {alertname: DatabaseDown, region: east}}
  then:
    plan: shop-failover
    start: run
    params: {from: east, to: west}
