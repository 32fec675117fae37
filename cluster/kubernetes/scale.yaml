# Lets the driver `kubernetes` read and scale the workloads of a namespace. Apply it to each of them:
#   kubectl --namespace shop apply --filename cluster/kubernetes/scale.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: baton-scale
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets]
    verbs: [get]
  - apiGroups: [apps]
    resources: [deployments/scale, statefulsets/scale]
    verbs: [get, patch, update]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: baton-scale
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: baton-scale}
subjects:
  - {kind: ServiceAccount, name: agent, namespace: baton}
