# Waits until Kubernetes objects have a condition, whatever it is: `condition=Ready`, `delete`, or the value of a field, such as
# `jsonpath={.status.phase}=Running`.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      the context may watch the object. While it is missing, the step is checked in part.
# Undo:       none is needed.
# Traps:      right after a change, a condition may still describe the old state. Wait for a field that shows the change, or use
#             `kubernetes-apply` with `workload`.
#             The step waits for a missing object to appear. With `delete`, a missing object is a success.
#             `jsonpath` needs kubectl 1.23 or later.
# Tested:     against the control plane of Kubernetes 1.34; a script stood in for the node.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: kubernetes-wait
  description: Waits until Kubernetes objects have any condition.
spec:
  params:
    context: {type: string, description: "The kubeconfig context, which says which cluster."}
    namespace: {type: string, default: default, description: "The namespace."}
    object: {type: string, pattern: "[a-z0-9.]+/[A-Za-z0-9.:-]+", description: "`KIND/NAME`, such as `certificate/shop`."}
    for: {type: string, pattern: "delete|condition=.+|jsonpath=.+", description: "The condition, as `kubectl wait --for` takes it."}
  wait:
    until:
      command:
        - sh
        - -uc
        # It ends with 1 for a condition that does not hold and for an object that is not there; both are asked again.
        - !include kubernetes-wait.wait.sh
        - kubernetes-wait
        - ${params.context}
        - ${params.namespace}
        - ${params.object}
        - ${params.for}
    every: 2s
  ready:
    command:
      - sh
      - -euc
      - !include kubernetes-wait.ready.sh
      - kubernetes-wait
      - ${params.context}
      - ${params.namespace}
      - ${params.object}
  timeout: 30m
  estimate: 1m
