apiVersion: baton/v1
kind: Trigger
metadata: {name: shop-down, owner: sre}
spec:
  when: {service: shop, down: 5s, returned: 1s}
  then: {plan: shop-move}
