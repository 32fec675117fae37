apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  sides: [{region: east, agent: east-1}]
  commands: {status: ./status, drain: ./drain, start: ./start}
