apiVersion: baton/v1
kind: Drill
metadata: {name: weekly}
spec:
  plan: shop
  schedule: {at: "03:00", timeZone: Europe/Berlin}
