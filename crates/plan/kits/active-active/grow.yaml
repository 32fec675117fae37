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
      with: {url: "${params.prometheus}", query: "${params.peak}"}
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
        - |
          now=$(kubectl --context="$BATON_REGION" --namespace="<<namespace>>" get "$BATON_PARAM_WORKLOAD" -o 'jsonpath={.spec.replicas}')
          for balancer in $(echo "$BATON_PARAM_BALANCERS" | tr , ' '); do
            echo "show servers state <<backend>>;show stat <<backend>> 2 -1" | socat -t3 -T3 - "TCP:$balancer,connect-timeout=3" || true
          done | awk -v region="$BATON_REGION" -v without="$BATON_PARAM_WITHOUT" -v each="$BATON_PARAM_PER_REPLICA" -v now="$now" -v peak="$1" '
            # Columns 6, 7 and 9: operational state, administrative state, configured weight.
            $4 == region { own += $9; all += $9; next }
            $1 ~ /^[0-9]+$/ && $4 != without && $6 > 0 && $7 % 4 == 0 && $7 < 8 { all += $9 }
            # Counter 36: the most requests in one second.
            split($0, stat, ",") > 36 { highest += stat[36] }
            END {
              if (!own) { print "no balancer answers with a server " region >"/dev/stderr"; exit 1 }
              if (peak == "") peak = highest
              exact = peak * own / all / each; replicas = int(exact) + (exact > int(exact))
              printf "peak=%s\nreplicas=%d\n", peak, (replicas > now ? replicas : now)
            }' >> "$BATON_OUTPUT"
        - size
        - ${steps.peak.outputs.value:-}
    - name: scale
      needs: [size]
      uses: kubernetes-scale
      with: {context: "${params.region}", namespace: "<<namespace>>", workload: "${params.workload}", replicas: "${steps.size.outputs.replicas}"}
