apiVersion: baton/v1
kind: Drill
metadata: {name: election}
spec:
  plan: freeze
  objectives: {gap: 2s, lostWrites: 0}
