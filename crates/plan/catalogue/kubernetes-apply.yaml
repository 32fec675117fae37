# Applies manifests with server-side apply, and waits until `workload` is rolled out. With 0 replicas, its pods must be gone.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      nothing differs from the manifests, and `workload` is rolled out.
# Ready:      the cluster accepts the manifests in a dry run, and they or the cluster have `workload`. If they bring their own
#             namespace or kinds, the step is checked in part. Write `ready: off` if an earlier step creates the files.
# Undo:       none. Apply the previous manifests.
# Traps:      without `workload`, the step does not wait for pods.
#             Without `force`, it fails if it would change a field that plain `kubectl apply` or `kubernetes-scale` has set.
# Tested:     against the control plane of Kubernetes 1.34; a script stood in for the node.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: kubernetes-apply
  description: Applies manifests and waits until their workload is rolled out.
spec:
  params:
    context: {type: string, description: "The kubeconfig context, which says which cluster."}
    namespace: {type: string, default: default, description: "The namespace."}
    manifests: {type: string, pattern: "/.+", description: "A file or a directory."}
    workload: {type: string, default: "", description: "`deployment/NAME`, whose rollout the step waits for."}
    force: {type: boolean, default: "false", description: "Whether it takes over fields that another manager owns."}
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - !include kubernetes-apply.sh
    - kubernetes-apply
    - ${params.context}
    - ${params.namespace}
    - ${params.manifests}
    - ${params.workload}
    - ${params.force}
  probe:
    command:
      - sh
      - -uc
      - !include kubernetes-apply.probe.sh
      - kubernetes-apply
      - ${params.context}
      - ${params.namespace}
      - ${params.manifests}
      - ${params.workload}
  ready:
    command:
      - sh
      - -euc
      - !include kubernetes-apply.ready.sh
      - kubernetes-apply
      - ${params.context}
      - ${params.namespace}
      - ${params.manifests}
      - ${params.workload}
      - ${params.force}
  timeout: 30m
  estimate: 2m
