# For the pictures of the console: a service with a dataset.
apiVersion: baton/v1
kind: Service
metadata: {name: mail, owner: mail}
spec: {regions: [east, west], active: [east], limits: {atMost: 1}, data: [mail]}
