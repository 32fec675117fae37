# If this drill goes wrong: cluster/docs/on-call/drills.md#the-network-is-slow
apiVersion: baton/v1
kind: Drill
metadata: {name: slow-network, owner: shop-sre}
spec:
  plan: shop-slow-network
  schedule: {every: month, week: third, days: [wednesday]}
  between: ["10:00", "15:00"]
  timeZone: Europe/Berlin
  stopWhen: {signal: {alertname: ErrorBudgetBurns}}
  steady:
    region: north
    command: [orders, place]
    timeout: 10s
    during: {every: 2s}
