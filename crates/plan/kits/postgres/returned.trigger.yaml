# Stops an old primary whose host returns after a failover. It asks nobody, because clients may write there.
apiVersion: baton/v1
kind: Trigger
metadata: {name: "<<name>>-returned", owner: "<<owner>>"}
spec:
  when: {service: "<<name>>", returned: 1s}
  then: {plan: "<<name>>-stop", params: {side: "${signal.region}"}, start: run}
