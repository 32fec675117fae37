# Sets the number of a workload's replicas and waits until they are available.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      both the desired and the ready replicas equal `replicas`.
# Ready:      kubectl reaches the cluster and may change the workload.
# Undo:       restores the number in the output `before`, unless someone else has changed it since.
# Traps:      an autoscaler overrides the number. If the cluster has no room for the pods, the step times out.
# Tested:     with kubectl 1.20, 1.32 and 1.34 against a simulated API; not with a real cluster.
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
    - |
      for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
      k() { kubectl --context="$context" --namespace="$namespace" "$@"; }
      context=$1 namespace=$2 workload=$3 replicas=$4
      # A second attempt finds the new number; the one before is kept beside the workload.
      # Its name has room for 63 characters.
      note=baton/before-$BATON_RUN
      [ $${#BATON_RUN} -le 50 ] || note=baton/before-$(printf %s "$BATON_RUN" | cksum | tr ' ' -)
      before=$(k get "$workload" -o "go-template={{with .metadata.annotations}}{{with index . \"$note\"}}{{.}}{{end}}{{end}}")
      [ -n "$before" ] || {
        before=$(k get "$workload" -o 'jsonpath={.spec.replicas}')
        k annotate --overwrite "$workload" "$note=$before" >/dev/null
      }
      echo "before=$before" >>"$BATON_OUTPUT"
      k scale "$workload" --replicas="$replicas"
      # A StatefulSet whose pods are replaced by hand (`OnDelete`) has no rollout to wait for.
      if [ "$(k get "$workload" -o 'jsonpath={.spec.updateStrategy.type}')" = OnDelete ]; then
        until [ "$(k get "$workload" -o 'jsonpath={.status.readyReplicas}')" = "$${replicas#0}" ]; do sleep 2; done
      else
        k rollout status "$workload" --timeout=0
      fi
    - kubernetes-scale
    - ${params.context}
    - ${params.namespace}
    - ${params.workload}
    - ${params.replicas}
  probe:
    command:
      - sh
      - -uc
      - |
        for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
        counts=$(kubectl --context="$1" --namespace="$2" get "$3" -o 'jsonpath={.spec.replicas} {.status.readyReplicas}') || exit 2
        [ "$counts" = "$4 $4" ] || [ "$4 $counts" = "0 0 " ] || [ "$4 $counts" = "0 0 0" ]
      - kubernetes-scale
      - ${params.context}
      - ${params.namespace}
      - ${params.workload}
      - ${params.replicas}
  ready:
    command:
      - sh
      - -euc
      - |
        for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
        answer=$(kubectl --context="$1" --namespace="$2" auth can-i patch "$3") || [ -n "$answer" ]
        [ "$answer" = yes ] || { echo "context $1 may not patch $3 in $2" >&2; exit 1; }
        answer=$(kubectl --context="$1" --namespace="$2" auth can-i patch "$3" --subresource=scale) || [ -n "$answer" ]
        [ "$answer" = yes ] || { echo "context $1 may not scale $3 in $2" >&2; exit 1; }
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
      - |
        for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
        k() { kubectl --context="$context" --namespace="$namespace" "$@"; }
        context=$1 namespace=$2 workload=$3 before=$4 replicas=$5
        now=$(k get "$workload" -o 'jsonpath={.spec.replicas}')
        [ "$now" = "$replicas" ] || { echo "$workload has $now replicas by now, not $replicas: left as it is"; exit 0; }
        k scale "$workload" --replicas="$before"
      - kubernetes-scale
      - ${params.context}
      - ${params.namespace}
      - ${params.workload}
      - ${steps.kubernetes-scale.outputs.before}
      - ${params.replicas}
    timeout: 2m
