# Makes room in one region for its share of the peak. The other two plans use it if there is a workload to scale.
#
# Needs an agent with kubectl and socat in the region, and a kubeconfig context that is named like the region.
apiVersion: baton/v1
kind: Plan
metadata:
  name: "<<name>>-grow"
  owner: "<<owner>>"
  description: Scale one region up for its share of the measured peak.
spec:
  params:
    region: {type: region, description: "The region that grows."}
    without: {type: string, default: "", description: "A region that is about to leave."}
    balancers: {type: list, default: "<<balancers>>", description: "The admin sockets of HAProxy."}
    workload: {type: string, default: "<<workload>>", description: "deployment/NAME or statefulset/NAME."}
    per-replica: {type: integer, min: 1, default: <<per-replica>>, description: "How many requests per second one replica can serve."}
    prometheus: {type: string, default: "<<prometheus>>", description: "The address of Prometheus."}
    peak: {type: string, default: "<<peak>>", description: "A query for the most requests per second. Without it, the balancers are asked."}
  drills: as-written
  defaults: {region: "${params.region}"}
  steps:
    - name: peak
      when: params.peak != ""
      # The balancers know a peak too, and Prometheus may be in the region that was lost.
      optional: true
      uses: prometheus-query
      with: {url: "${params.prometheus}", tenant: "<<tenant>>", query: "${params.peak}", allow-partial: true}
    - name: size
      description: Find the number of replicas, which is never less than there are.
      needs: [peak]
      elsewhere: false
      idempotent: true
      timeout: 1m
      estimate: 1s
      undo: {noop: {}}
      command:
        - sh
        - -feuc
        - !include grow.sh
        - size
        - ${steps.peak.outputs.value:-}
        - "<<namespace>>"
        - "<<backend>>"
        - "<<regions>>"
        - ${steps.peak.outputs.partial:-false}
    - name: scale
      needs: [size]
      uses: kubernetes-scale
      with: {context: "${params.region}", namespace: "<<namespace>>", workload: "${params.workload}", replicas: "${steps.size.outputs.replicas}"}
