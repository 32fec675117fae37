# Applies manifests with server-side apply, and waits until `workload` is rolled out. With 0 replicas, its pods must be gone.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      nothing differs from the manifests, and `workload` is rolled out.
# Ready:      the cluster accepts the manifests in a dry run. If that fails for another reason than a missing right, the step is
#             checked in part, because an earlier step may create the files or the namespace.
# Undo:       none. Apply the previous manifests.
# Traps:      without `workload`, the step does not wait for pods. It fails if another field manager owns a field that it would
#             change.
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
  timeout: 30m
  estimate: 2m
