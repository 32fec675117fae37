# Moves traffic away from a region before its memory runs out. The alert is in cluster/monitoring/foresight.yaml.
apiVersion: baton/v1
kind: Trigger
metadata: {name: fails-soon, owner: shop-sre}
spec:
  when: {signal: {alertname: MemoryRunsOut}}
  then: {plan: reroute, params: {from: "${signal.region}"}, mode: graceful, start: run}
