#if automatic
# Moves the primary when its server has been dead for five seconds, or as soon as its lease has run out.
#else
# Asks whether to move the primary when its server is dead, although its host answers.
#end
apiVersion: baton/v1
kind: Trigger
metadata: {name: "<<name>>-down", owner: "<<owner>>"}
spec:
  when: {service: "<<name>>", down: 5s}
#if automatic
  then: {plan: "<<name>>-move", start: run}
  # A primary without a lease stops in any case, so a start that is held back only prolongs the outage.
  hold: {after: 5s, perDay: 100}
#else
  then: {plan: "<<name>>-move", start: ask}
#end
