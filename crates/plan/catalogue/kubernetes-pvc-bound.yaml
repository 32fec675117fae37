# Waits until a claim is bound to a volume.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      the context may read claims. While the claim is missing, the step is checked in part.
# Undo:       none is needed.
# Traps:      with `WaitForFirstConsumer`, a claim is bound only once a pod needs it: scale first, then wait.
#             A bound volume may be empty. `kubernetes-volume-data` checks its content.
#             If the step times out, check whether the claim is `Lost`. That needs a repair by hand.
# Tested:     against the control plane of Kubernetes 1.34; a script stood in for the node.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: kubernetes-pvc-bound
  description: Waits until a claim is bound to a volume.
spec:
  params:
    context: {type: string, description: "The kubeconfig context, which says which cluster."}
    namespace: {type: string, default: default, description: "The namespace."}
    name: {type: string, pattern: "[a-z0-9.-]+", description: "The claim."}
  wait:
    until:
      command:
        - sh
        - -uc
        - !include kubernetes-pvc-bound.wait.sh
        - kubernetes-pvc-bound
        - ${params.context}
        - ${params.namespace}
        - ${params.name}
    every: 2s
  ready:
    command:
      - sh
      - -euc
      - !include kubernetes-pvc-bound.ready.sh
      - kubernetes-pvc-bound
      - ${params.context}
      - ${params.namespace}
      - ${params.name}
  timeout: 10m
  estimate: 30s
