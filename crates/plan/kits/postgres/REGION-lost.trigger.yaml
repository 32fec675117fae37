#if automatic
#else
# Asks whether to move the primary when <<region>> falls silent. `baton run resume RUN` says yes.
apiVersion: baton/v1
kind: Trigger
metadata: {name: "<<name>>-<<region>>-lost", owner: "<<owner>>"}
spec:
  when: {region: "<<region>>", silent: 10s}
  then: {plan: "<<name>>-move", start: ask}
#end
