apiVersion: baton/v1
kind: Drill
metadata: {name: election}
spec:
  plan: freeze
  canary:
    from: [north]
    every: 10ms
    http: {url: "http://10.0.1.5/health"}
  objectives: {overlap: 0s}
