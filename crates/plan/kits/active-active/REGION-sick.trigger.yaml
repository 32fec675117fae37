# Asks whether to drain <<region>> when its requests fail, and those of another region do not. With `start: run`, it does not ask.
apiVersion: baton/v1
kind: Trigger
metadata: {name: "<<name>>-<<region>>-sick", owner: "<<owner>>"}
spec:
  when:
    probe:
      command:
        - sh
        - -fc
        - !include sick.sh
        - sick
        - "<<balancers>>"
        - "<<backend>>"
        - "<<regions>>"
        - "<<region>>"
        - "<<max-errors>>"
    from: ["<<region>>"]
    agree: 1
    for: 8s
  then: {plan: "<<name>>-leave", params: {from: "<<region>>"}, start: ask}
