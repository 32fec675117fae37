# If this drill goes wrong: cluster/docs/on-call/drills.md#the-database-is-cut-off
apiVersion: baton/v1
kind: Drill
metadata: {name: cut-database, owner: shop-sre}
spec:
  plan: shop-cut-database
  schedule: {every: quarter, week: second, days: [tuesday]}
  between: ["10:00", "15:00"]
  timeZone: Europe/Berlin
  stopWhen: {signal: {alertname: ErrorBudgetBurns}}
  steady:
    region: north
    command: [orders, place]
    timeout: 10s
    # The shop is down until the failover, but there must never be two primaries.
    during: {every: 2s, command: [orders, one-primary, 10.0.1.5, 10.0.2.5]}
  expect: {run: shop-failover, within: 30s}
