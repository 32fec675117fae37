# Active-active: both regions serve traffic. One of them grows, and the other leaves the load balancer. It never drains the last
# region that takes traffic. For stages, more regions or several balancers, use the kit: `baton plan new --from active-active DIRECTORY`.
#
# Needs an agent with kubectl in the region that stays, which can reach the admin socket of HAProxy.
apiVersion: baton/v1
kind: Plan
metadata:
  name: active-active
  owner: your-team
  description: Scale up one region in Kubernetes, and drain the other in HAProxy.
spec:
  pattern: active-active
  objectives: {rto: 10m, rpo: 0s}
  params:
    from: {type: region, default: east, description: "The region that is taken out of service."}
    to: {type: region, default: west, description: "The region that serves all traffic afterwards."}
    context: {type: string, pattern: ".+", description: "The kubeconfig context of the region that stays."}
    namespace: {type: string, pattern: '\S+', default: default, description: "The namespace of the application."}
    workload: {type: string, pattern: "(deployment|statefulset)/[a-z0-9.-]+", description: "The application: deployment/NAME or statefulset/NAME."}
    replicas: {type: integer, min: 1, max: 10000, default: 3, description: "The number of replicas that can serve all traffic."}
    haproxy: {type: string, pattern: '\S+', description: "The admin socket of HAProxy, HOST:PORT."}
    backend: {type: string, pattern: '\S+', description: "The HAProxy backend. It has one server for each region, named like the region."}
  rules: ["params.from != params.to"]
  locks: ["${run.plan}"]
  # If a step fails, the other region takes traffic again.
  onFailure: undo
  # Steps with `modes: [graceful, ungraceful]` change something, and drills leave them out.
  steps:
    - name: check-up
      description: Make sure that the region that stays passes its health checks.
      region: ${params.to}
      elsewhere: true
      uses: haproxy-wait-up
      with: {socket: "${params.haproxy}", server: "${params.backend}/${params.to}"}
    - name: scale-up
      description: Make room for all traffic.
      needs: [check-up]
      region: ${params.to}
      modes: [graceful, ungraceful]
      uses: kubernetes-scale
      with:
        context: ${params.context}
        namespace: ${params.namespace}
        workload: ${params.workload}
        replicas: ${params.replicas}
    - name: open
      description: Send traffic to the region that stays, which an earlier run may have drained.
      needs: [scale-up]
      region: ${params.to}
      modes: [graceful, ungraceful]
      elsewhere: true
      idempotent: true
      haproxy: {socket: "${params.haproxy}", servers: ["${params.backend}/${params.to}"], state: ready}
      timeout: 30s
      estimate: 1s
      # It may be the only region that takes traffic.
      undo: {noop: {}}
    - name: drain
      description: Send no new sessions to the other region.
      needs: [open]
      region: ${params.to}
      modes: [graceful, ungraceful]
      elsewhere: true
      uses: haproxy-drain
      with: {socket: "${params.haproxy}", server: "${params.backend}/${params.from}"}
    - name: check-again
      description: Make sure that the region that stays is still up with all traffic.
      needs: [drain]
      region: ${params.to}
      elsewhere: true
      wait:
        until: {haproxy: {socket: "${params.haproxy}", servers: ["${params.backend}/${params.to}"], state: up}}
        every: 500ms
        stableFor: 5s
      timeout: 30s
      estimate: 5s
