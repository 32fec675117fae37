# Sets the number of a workload's replicas. It waits until they are available, and until the pods that it removes are gone.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      the numbers of desired replicas, ready replicas and pods equal `replicas`.
# Ready:      the workload exists, and the context may change it and list pods. Write `ready: off` if an earlier step creates it.
# Undo:       restores the number before the step and waits for it, unless someone else has changed it since.
# Traps:      an autoscaler overrides the number. If the cluster has no room for the pods, the step times out.
#             A pod on a lost node may still run, so the step waits for it. Turn the node off, and delete it in Kubernetes.
# Tested:     against the control plane of Kubernetes 1.34; a script stood in for the node.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: kubernetes-scale
  description: Sets the number of replicas and waits until they are available.
spec:
  params:
    context: {type: string, description: "The kubeconfig context, which says which cluster."}
    namespace: {type: string, default: default, description: "The namespace."}
    workload: {type: string, pattern: "(deployment|statefulset)/[a-z0-9.-]+", description: "`deployment/NAME` or `statefulset/NAME`."}
    replicas: {type: integer, min: 0, max: 10000, description: "The number of replicas."}
  outputs:
    before: How many there were.
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - !include kubernetes-scale.sh
    - kubernetes-scale
    - ${params.context}
    - ${params.namespace}
    - ${params.workload}
    - ${params.replicas}
  probe:
    command:
      - sh
      - -uc
      - !include kubernetes-scale.probe.sh
      - kubernetes-scale
      - ${params.context}
      - ${params.namespace}
      - ${params.workload}
      - ${params.replicas}
  retry: {attempts: 3, backoff: 2s, maxBackoff: 10s}
  ready:
    command:
      - sh
      - -euc
      - !include kubernetes-scale.ready.sh
      - kubernetes-scale
      - ${params.context}
      - ${params.namespace}
      - ${params.workload}
  timeout: 15m
  estimate: 1m
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include kubernetes-scale.undo.sh
      - kubernetes-scale
      - ${params.context}
      - ${params.namespace}
      - ${params.workload}
      - ${steps.kubernetes-scale.outputs.before:-}
      - ${params.replicas}
    retry: {attempts: 3, backoff: 2s, maxBackoff: 10s}
    timeout: 15m
