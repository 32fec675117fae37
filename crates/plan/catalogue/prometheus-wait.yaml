# Waits until a query of Prometheus has a result, and every series in it is between `min` and `max`:
#
#     - name: few-errors
#       region: ${params.to}
#       uses: prometheus-wait
#       with: {url: "http://10.0.2.9:9090", query: 'job:errors:ratio1m{job="shop"}', max: "0.01"}
#
# Without `min` and `max`, write a comparison as in an alerting rule, such as `max(job:errors:ratio1m) < 0.01`. With `bool`, it must
# be 1. An empty result, NaN and an error are never a yes.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      a comparison leaves out the series that fail it, so one good series is enough: aggregate first, or use `min` and `max`.
#             A rate shows a change only after a scrape or two. The agent's host needs `curl`.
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
  wait:
    until:
      command:
        run:
          - sh
          - -fuc
          - |
            min=$3 max=$4
            if [ -z "$min$max" ] && printf %s "$2" | tr '\n' ' ' | grep -qiE '[<>=][[:space:]]*bool\b'; then min=1; fi
            said=$(printf 'Authorization: %s\n' "$${AUTHORIZATION:-}" |
              curl -sSg --max-time 10 -H @- --get --data-urlencode "query=$2" "$${1%/}/api/v1/query") || exit 2
            compact=$(printf %s "$said" | tr -d ' \t\r\n')
            case $compact in
              *'"resultType":"vector"'* | *'"resultType":"scalar"'*) ;;
              *) printf 'Prometheus answered with no number: %.300s\n' "$(printf %s "$said" | tr '\n' ' ')" >&2; exit 2 ;;
            esac
            # No label can look like this, because its quotes are escaped.
            printf %s "$compact" | grep -oE '"(value|result)":\[[-+.0-9e]+,"[^"]*"' | awk -F'"' -v min="$min" -v max="$max" '
              $4 !~ /^[-+.0-9e]+$/ { why = "a value is " $4; next }
              min != "" && $4 + 0 < min + 0 { why = $4 " is less than " min }
              max != "" && $4 + 0 > max + 0 { why = $4 " is more than " max }
              END { if (!NR) why = "the result is empty"; if (why != "") { print why >"/dev/stderr"; exit 1 } }'
          - prometheus-wait
          - ${params.url}
          - ${params.query}
          - ${params.min}
          - ${params.max}
        secrets: {AUTHORIZATION: "${params.authorization}"}
    every: 2s
  timeout: 5m
  estimate: 10s
