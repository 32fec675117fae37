# Waits until a volume contains data, and is not only bound: one of the pods that have it mounted finds a file that is not empty.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      the context may read pods, and run commands in them. While the pod is missing, the step is checked in part.
# Undo:       none is needed.
# Traps:      a file proves that a restore began, not that it ended: name one that comes last, or that the application needs. The container
#             must have the program `find`.
# Tested:     with a stub of kubectl that runs the same command locally; not with a real cluster.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: kubernetes-volume-data
  description: Waits until a Kubernetes volume contains data.
spec:
  params:
    context: {type: string, description: "The kubeconfig context, which says which cluster."}
    namespace: {type: string, default: default, description: "The namespace."}
    pod: {type: string, pattern: "[a-z]+/[a-z0-9.-]+|[a-z0-9.-]+", description: "A pod that has the volume mounted, or `deployment/NAME` for any of its pods."}
    container: {type: string, pattern: "[a-z0-9-]*", default: "", description: "The container; the pod's first without it."}
    path: {type: string, pattern: "/.+", description: "Where the volume is mounted in it."}
    file: {type: string, pattern: "[^/]+", default: "*", description: "What the file is called, such as `PG_VERSION` or `*.ibd`."}
  wait:
    until:
      command:
        - sh
        - -uc
        - !include kubernetes-volume-data.wait.sh
        - kubernetes-volume-data
        - ${params.context}
        - ${params.namespace}
        - ${params.pod}
        - ${params.container}
        - ${params.path}
        - ${params.file}
    every: 5s
  ready:
    command:
      - sh
      - -euc
      - !include kubernetes-volume-data.ready.sh
      - kubernetes-volume-data
      - ${params.context}
      - ${params.namespace}
      - ${params.pod}
  timeout: 10m
  estimate: 5s
