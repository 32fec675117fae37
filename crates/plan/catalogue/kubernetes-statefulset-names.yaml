# Waits until every pod of a StatefulSet can be reached under its own name, such as `db-1.db`. The check runs in one of the
# pods.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      the StatefulSet exists, and the context may run commands in pods.
# Undo:       none is needed.
# Traps:      by default, the step only looks the names up. Set `command` to test a connection. The container must have that
#             program.
#             The names exist only if `serviceName` is a headless service that selects the pods.
#             With 0 replicas, the step keeps waiting.
# Tested:     against the control plane of Kubernetes 1.34, with a stub for `kubectl exec`.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: kubernetes-statefulset-names
  description: Waits until every pod of a StatefulSet answers under its own name.
spec:
  params:
    context: {type: string, description: "The kubeconfig context, which says which cluster."}
    namespace: {type: string, default: default, description: "The namespace."}
    name: {type: string, pattern: "[a-z0-9.-]+", description: "The StatefulSet."}
    from: {type: string, pattern: "[a-z0-9./-]*", default: "", description: "The pod that asks; the StatefulSet's first one without it."}
    command: {type: list, default: "getent,hosts,{}", description: "What it runs for each pod, with `{}` for the pod's name, such as `pg_isready,-h,{}`. No argument has a comma."}
  wait:
    until:
      command:
        - sh
        - -uc
        - !include kubernetes-statefulset-names.wait.sh
        - kubernetes-statefulset-names
        - ${params.context}
        - ${params.namespace}
        - ${params.name}
        - ${params.from}
        - ${params.command}
    every: 5s
  ready:
    command:
      - sh
      - -euc
      - !include kubernetes-statefulset-names.ready.sh
      - kubernetes-statefulset-names
      - ${params.context}
      - ${params.namespace}
      - ${params.name}
  timeout: 10m
  estimate: 10s
