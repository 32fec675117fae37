# Waits until a query of Prometheus has a result, and every series in it is between `min` and `max`:
#
#     - name: few-errors
#       region: ${params.to}
#       uses: prometheus-wait
#       with: {url: "http://10.0.2.9:9090", query: 'job:errors:ratio1m{job="shop"}', max: "0.01"}
#
# Without `min` and `max`, write a comparison as in an alerting rule, such as `max(job:errors:ratio1m) < 0.01`. With `bool`, it must
# be 1. An empty result, a partial one, NaN and an error are never a yes.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      Prometheus accepts the agent and the query. The result is not checked.
# Undo:       none is needed.
# Traps:      a comparison leaves out the series that fail it, so one good series is enough: aggregate first, or use `min` and `max`.
#             A rate shows a change only after a scrape or two. The agent's host needs `curl`.
#             VictoriaMetrics answers with values that are as old as its `-search.latencyOffset`. Wait that long first.
# Tested:     against Prometheus 2.42.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: prometheus-wait
  description: Waits until a query of Prometheus has a result within limits.
spec:
  params:
    url: {type: string, pattern: "https?://[^ ?#]+", description: "The address of Prometheus, without `/api/v1`."}
    query: {type: string, description: "The query, in PromQL."}
    min: {type: string, pattern: "(-?[0-9]+([.][0-9]+)?)?", default: "", description: "The smallest value that counts as yes."}
    max: {type: string, pattern: "(-?[0-9]+([.][0-9]+)?)?", default: "", description: "The largest value that counts as yes."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
    tenant: {type: string, default: "", description: "The header `X-Scope-OrgID`, for Mimir and Cortex."}
  wait:
    until:
      command:
        run:
          - sh
          - -fuc
          - !include prometheus-wait.wait.sh
          - prometheus-wait
          - ${params.url}
          - ${params.query}
          - ${params.min}
          - ${params.max}
          - ${params.tenant}
        secrets: {AUTHORIZATION: "${params.authorization}"}
    every: 2s
  ready:
    command:
      run:
        - sh
        - -euc
        - !include prometheus-query.ready.sh
        - prometheus-wait
        - ${params.url}
        - ${params.query}
        - ${params.tenant}
      secrets: {AUTHORIZATION: "${params.authorization}"}
  timeout: 5m
  estimate: 10s
