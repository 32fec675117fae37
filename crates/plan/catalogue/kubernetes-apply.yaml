# Applies manifests with server-side apply, and waits until `workload` is rolled out.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      nothing differs from the manifests.
# Ready:      the cluster accepts the manifests in a dry run. If that fails for another reason than a missing right, the step is
#             checked in part, because an earlier step may create the files or the namespace.
# Undo:       none. Apply the previous manifests.
# Traps:      without `workload`, the step does not wait for pods. It fails if another field manager owns a field that it would
#             change.
# Tested:     with kubectl 1.20, 1.32 and 1.34 against a simulated API; not with a real cluster.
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
    - |
      for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
      kubectl --context="$1" --namespace="$2" apply --server-side --field-manager=baton -f "$3"
      [ -n "$4" ] || exit 0
      k() { kubectl --context="$context" --namespace="$namespace" "$@"; }
      context=$1 namespace=$2 workload=$4
      # Where pods are replaced by hand (`OnDelete`) there is no rollout to wait for: what runs is to be ready.
      if [ "$(k get "$workload" -o 'jsonpath={.spec.updateStrategy.type}')" = OnDelete ]; then
        # Wanted and ready, of a StatefulSet or a DaemonSet; a number that is not there is none.
        counts='{.spec.replicas}{.status.desiredNumberScheduled}/{.status.readyReplicas}{.status.numberReady}/'
        seen='{.metadata.generation}/{.status.observedGeneration}'
        until found=$(k get "$workload" -o "jsonpath=$counts$seen") && echo "$found" | {
          IFS=/ read -r wanted ready generation observed
          [ "$${wanted:-0}/$generation" = "$${ready:-0}/$observed" ]
        }; do sleep 2; done
      else
        k rollout status "$workload" --timeout=0
      fi
    - kubernetes-apply
    - ${params.context}
    - ${params.namespace}
    - ${params.manifests}
    - ${params.workload}
  probe:
    command:
      - sh
      - -uc
      # 0: nothing differs; 1: something does; more: kubectl itself failed.
      - kubectl --context="$1" --namespace="$2" diff --server-side --field-manager=baton -f "$3" >/dev/null
      - kubernetes-apply
      - ${params.context}
      - ${params.namespace}
      - ${params.manifests}
  ready:
    command:
      - sh
      - -euc
      - |
        kubectl --context="$1" get --raw=/api >/dev/null
        said=$(kubectl --context="$1" --namespace="$2" apply --server-side --field-manager=baton --dry-run=server -f "$3" 2>&1) || {
          ! printf '%s\n' "$said" | grep 'is forbidden: User' >&2 || exit 1
          echo baton_checked=part >>"$BATON_OUTPUT"
        }
      - kubernetes-apply
      - ${params.context}
      - ${params.namespace}
      - ${params.manifests}
  timeout: 30m
  estimate: 2m
