# Asks whether to move the primary when its server is dead, although its host answers.
apiVersion: baton/v1
kind: Trigger
metadata: {name: "<<name>>-down", owner: "<<owner>>"}
spec:
  when: {service: "<<name>>", down: 5s}
  then: {plan: "<<name>>-move", start: ask}
