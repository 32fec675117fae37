apiVersion: baton/v1
kind: Service
metadata: {name: web, owner: sre}
spec:
  uses: systemd
  with: {unit: shop@web}
  canary: {http: {url: "http://${side.host}:8000/"}}
  beside: stock
  failover: automatic
  sides: [east, west]
  dns: {name: shop.example.com, server: 10.0.4.5, key: "file:/etc/baton/secrets/dns", ttl: 5}
