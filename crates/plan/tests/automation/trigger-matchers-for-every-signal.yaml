apiVersion: baton/v1
kind: Trigger
metadata: {name: down}
spec:
  when:
    matchers: [env!=test]
  then: {plan: shop}
