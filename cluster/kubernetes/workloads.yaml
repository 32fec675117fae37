# Lets steps act on the workloads of a namespace, with the templates `kubernetes-*`. Apply it to each of them:
#   kubectl --namespace shop apply --filename cluster/kubernetes/workloads.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: baton-agent
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [apps]
    resources: [deployments/scale, statefulsets/scale]
    verbs: [get, patch, update]
  - apiGroups: [""]
    resources: [persistentvolumeclaims, pods]
    verbs: [get, list, watch]
  # `kubernetes-volume-data` and `kubernetes-statefulset-names` run commands in pods. Remove this rule if no plan uses them.
  - apiGroups: [""]
    resources: [pods/exec]
    verbs: [get, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: baton-agent
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: baton-agent}
subjects:
  - {kind: ServiceAccount, name: agent, namespace: baton}
