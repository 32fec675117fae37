# Three regions of one Baton cluster: kubectl apply --kustomize cluster/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [common.yaml, east, west, north]
# Your registry: the image of `scripts/package`, or one of your own with the tools of your steps.
images:
  - {name: baton, newName: baton, newTag: 0.8.0}
