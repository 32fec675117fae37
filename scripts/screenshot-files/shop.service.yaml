# For the pictures of the console: a service in the middle of its failover.
apiVersion: baton/v1
kind: Service
metadata: {name: shop, owner: shop}
spec: {regions: [east, west], active: [east], limits: {atMost: 1}}
