# Asks Prometheus for one number, which later steps read as the output `value`:
#
#     - name: peak
#       region: ${params.to}
#       uses: prometheus-query
#       with: {url: "http://10.0.2.9:9090", query: 'max_over_time(sum(rate(http_requests_total[5m]))[7d:5m])'}
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      Prometheus accepts the agent and the query. The result is not checked.
# Undo:       none is needed.
# Traps:      it fails unless the result is a scalar or exactly one series, with a finite number. So join several series with `sum`
#             or `max`, and add `or vector(0)` if no data means 0. Very large and very small numbers have an exponent.
#             It also fails if the answer is partial, as when a region of Thanos or of a remote read is lost.
# Tested:     against Prometheus 2.42.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: prometheus-query
  description: Asks Prometheus for one number.
spec:
  params:
    url: {type: string, pattern: "https?://[^ ?#]+", description: "The address of Prometheus, without `/api/v1`."}
    query: {type: string, description: "The query, in PromQL."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
    tenant: {type: string, default: "", description: "The header `X-Scope-OrgID`, for Mimir and Cortex."}
    allow-partial: {type: boolean, default: "false", description: "Whether an answer counts although a store is missing from it."}
  outputs:
    value: The number.
    partial: Whether a store is missing from the answer.
  idempotent: true
  command:
    run:
      - sh
      - -fuc
      - !include prometheus-query.sh
      - prometheus-query
      - ${params.url}
      - ${params.query}
      - ${params.tenant}
      - ${params.allow-partial}
    secrets: {AUTHORIZATION: "${params.authorization}"}
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  ready:
    command:
      run:
        - sh
        - -euc
        - !include prometheus-query.ready.sh
        - prometheus-query
        - ${params.url}
        - ${params.query}
        - ${params.tenant}
      secrets: {AUTHORIZATION: "${params.authorization}"}
  timeout: 30s
  estimate: 1s
  # It changes nothing that would stay.
  undo: {noop: {}}
