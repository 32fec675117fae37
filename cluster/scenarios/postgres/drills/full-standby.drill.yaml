# If this drill goes wrong: cluster/docs/on-call/drills.md#the-standbys-disk-is-full
apiVersion: baton/v1
kind: Drill
metadata: {name: full-standby, owner: shop-sre}
spec:
  plan: shop-full-standby
  schedule: {every: month, week: first, days: [thursday]}
  between: ["10:00", "15:00"]
  timeZone: Europe/Berlin
  stopWhen: {signal: {alertname: ErrorBudgetBurns}}
  steady:
    region: north
    command: [orders, place]
    timeout: 10s
    during: {every: 2s}
