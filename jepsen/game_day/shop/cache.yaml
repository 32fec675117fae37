apiVersion: baton/v1
kind: Service
metadata: {name: cache, owner: sre}
spec:
  uses: redis
  with: {port: 6380, password: "file:/etc/baton/secrets/redis", tls: /etc/ssl/shop/authority.crt}
  failover: automatic
  sides: [east, west]
