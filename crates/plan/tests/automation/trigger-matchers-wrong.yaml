apiVersion: baton/v1
kind: Trigger
metadata: {name: down}
spec:
  when:
    matchers: [severity==page, 'alertname=~"*Down"', {env: test}]
  then: {plan: shop}
