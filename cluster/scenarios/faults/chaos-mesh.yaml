# A fault of Chaos Mesh as a step. Its own `duration` ends the experiment if the step's process is killed.
# For Litmus, create a ChaosEngine with TOTAL_CHAOS_DURATION, and patch spec.engineState to `stop` on exit.
# For AWS FIS, give the template's actions a duration, and use `aws fis start-experiment` and `stop-experiment`.
apiVersion: baton/v1
kind: Plan
metadata: {name: pods-fail, owner: shop-sre}
spec:
  steps:
    - name: pods-fail
      region: west
      modes: [drill]
      lasts: 2m
      timeout: 1m
      command: |
        set -e
        name=baton-$BATON_TOKEN
        trap 'kubectl -n shop delete podchaos "$name" --ignore-not-found --wait=false' EXIT
        trap 'exit 0' TERM
        kubectl -n shop create -f - <<END
        apiVersion: chaos-mesh.org/v1alpha1
        kind: PodChaos
        metadata: {name: $name}
        spec: {action: pod-failure, mode: one, duration: 3m, selector: {labelSelectors: {app: cart}}}
        END
        kubectl -n shop wait podchaos "$name" --for=condition=AllInjected --timeout=50s
        echo ready=true >> "$BATON_OUTPUT"
        sleep 600 & wait
