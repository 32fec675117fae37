# A Redis pair with one writer. Each host runs a keeper with `--protect cache=6379`.
apiVersion: baton/v1
kind: Service
metadata: {name: cache, owner: sre}
spec:
  regions: [east, west]
  active: [east]
  limits: {atMost: 1}
  lease: {lasts: 6s}
  move: cache-move
  data: [cache]
