# Waits until every replica of a StatefulSet is ready and of the newest revision. A StatefulSet starts them one after the
# other, each when the one before it is ready, so one that does not come up holds up all that follow.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      the StatefulSet exists. Write `ready: off` if an earlier step creates it.
# Undo:       none is needed.
# Traps:      with the update strategy `OnDelete`, and for the pods below a `partition`, the revision is not checked.
#             A pod whose volume cannot be bound stays Pending. Use `kubernetes-pvc-bound` first.
#             With 0 replicas, the step keeps waiting.
# Tested:     against the control plane of Kubernetes 1.34; a script stood in for the node.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: kubernetes-statefulset-ready
  description: Waits until every replica of a StatefulSet is ready.
spec:
  params:
    context: {type: string, description: "The kubeconfig context, which says which cluster."}
    namespace: {type: string, default: default, description: "The namespace."}
    name: {type: string, pattern: "[a-z0-9.-]+", description: "The StatefulSet."}
  wait:
    until:
      command:
        - sh
        - -uc
        - !include kubernetes-statefulset-ready.wait.sh
        - kubernetes-statefulset-ready
        - ${params.context}
        - ${params.namespace}
        - ${params.name}
    every: 2s
  ready:
    command:
      - sh
      - -euc
      - !include kubernetes-statefulset-ready.ready.sh
      - kubernetes-statefulset-ready
      - ${params.context}
      - ${params.namespace}
      - ${params.name}
  timeout: 30m
  estimate: 2m
