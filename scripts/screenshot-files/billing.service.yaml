# For the pictures of the console: a service whose plan is not ready.
apiVersion: baton/v1
kind: Service
metadata: {name: billing, owner: billing}
spec: {regions: [east, west], active: [east], limits: {atMost: 1}}
