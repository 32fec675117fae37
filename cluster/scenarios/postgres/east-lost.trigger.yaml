apiVersion: baton/v1
kind: Trigger
metadata: {name: east-lost, owner: shop-sre, description: Move the shop once nobody hears east.}
spec:
  when: {region: east, silent: 5s, agree: 2}
  then: {plan: shop-failover, params: {from: east, to: west}, start: run}
