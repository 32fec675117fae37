# Asks whether to drain <<region>> when it is silent. With `start: run`, it does not ask.
apiVersion: baton/v1
kind: Trigger
metadata: {name: "<<name>>-<<region>>-lost", owner: "<<owner>>"}
spec:
  when: {region: "<<region>>", silent: 10s}
  then: {plan: "<<name>>-leave", params: {from: "<<region>>"}, start: ask}
