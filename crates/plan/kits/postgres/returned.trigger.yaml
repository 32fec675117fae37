#if automatic
# Makes an old primary a standby once its host answers. Until then, its keeper keeps it closed.
#else
# Stops an old primary whose host returns after a failover. It asks nobody, because clients may write there.
#end
apiVersion: baton/v1
kind: Trigger
metadata: {name: "<<name>>-returned", owner: "<<owner>>"}
spec:
  when: {service: "<<name>>", returned: 1s}
#if automatic
  then: {plan: "<<name>>-rebuild", params: {standby: "${signal.region}", discard: announced}, start: run}
#else
  then: {plan: "<<name>>-stop", params: {side: "${signal.region}"}, start: run}
#end
