apiVersion: baton/v1
kind: Service
metadata: {name: db, owner: sre}
spec:
  uses: postgres
  with:
    password: file:/etc/baton/secrets/postgres
    tls: /etc/ssl/shop/authority.crt
    accept: ["unlogged-tables:postgres.public.sessions"]
  failover: automatic
  sides: [east, west, north]
  poolers: [east-1, west-1]
