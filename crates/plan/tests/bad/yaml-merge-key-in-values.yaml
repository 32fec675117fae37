apiVersion: baton/v1
kind: Plan
metadata: {name: p}
spec:
  steps:
    - {name: a, region: west, uses: postgres-promote, with: &db {host: db}}
    - {name: b, region: west, uses: postgres-promote, with: {<<: *db, port: 5433}}
