# Turns a primary Patroni cluster into a standby cluster of another one. Pass the output `position` to `patroni-promote`, so
# that no commit is lost:
#
#     - name: demote
#       region: ${params.from}
#       uses: patroni-demote
#       with: {url: "http://pg.${params.from}.shop:8008", leader: "http://pg.${params.to}.shop:8008", authorization: env:PATRONI_AUTHORIZATION}
#     - name: promote
#       needs: [demote]
#       region: ${params.to}
#       uses: patroni-promote
#       with: {url: "http://pg.${params.to}.shop:8008", authorization: env:PATRONI_AUTHORIZATION, position: "${steps.demote.outputs.position:-lost}"}
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      Patroni is not in maintenance mode, and lets the agent change its configuration. The check sends an empty change.
# Undo:       makes the cluster the primary again. It refuses if the other cluster is a primary, or does not answer.
# Traps:      the clusters must reach each other, because the other one fetches the last log only after the demotion.
#             Patroni's `/standby-leader` reports success too early. The step waits until PostgreSQL has replayed its own log.
#             `url` and `leader` must each reach the leader of their cluster. The agent's host needs `curl`.
# Tested:     against Patroni 3.0.2 and 4.1.5 with PostgreSQL 15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: patroni-demote
  description: Makes the Patroni cluster with the primary a standby cluster of another one.
spec:
  params:
    url: {type: string, pattern: "https?://[^/]+", description: "Patroni's REST API."}
    leader: {type: string, pattern: "https?://[^/]+", description: "The REST API of the cluster that is followed afterwards. Its PostgreSQL has the same host name."}
    port: {type: integer, min: 1, max: 65535, default: "5432", description: "The port of that PostgreSQL."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
  outputs:
    position: Where the log of the old primary ends, in bytes.
  idempotent: true
  strict: true
  command:
    run:
      - sh
      - -euc
      - |
        for value; do case $value in *[\"\\{}]*) echo "$value has a character that is special to JSON" >&2; exit 75 ;; esac; done
        url=$1 leader=$2 port=$3
        # Not as an argument, where others could read it.
        login() { printf 'Authorization: %s\n' "$${AUTHORIZATION-}"; }
        ask() { curl -fs -m 5 "$1/patroni" | tr -d ' '; }
        host=$${leader#*://}
        paused() { echo "$1 is in maintenance mode: nothing was demoted; run patronictl resume" >&2; exit 75; }
        case $(ask "$leader") in
          *'"pause":true'*) paused "$leader" ;;
          *'"state":"running"'*) ;;
          *) echo "$leader does not answer, or its PostgreSQL does not run: nothing was demoted" >&2; exit 75 ;;
        esac
        case $(ask "$url") in *'"pause":true'*) paused "$url" ;; esac
        login | curl -fsS -m 10 -H @- -X PATCH "$url/config" \
          -d "{\"standby_cluster\": {\"host\": \"$${host%:*}\", \"port\": $port}}" >&2
        before='' position=''
        until [ -n "$position" ] && [ "$position" = "$before" ]; do
          sleep 0.2
          before=$position position=''
          said=$(ask "$url") || continue
          case $said in
            *'"state":"running"'*'"role":"standby_leader"'*) position=$(echo "$said" | sed -n 's/.*"replayed_location":\([0-9]*\).*/\1/p') ;;
          esac
        done
        echo "position=$position" >>"$BATON_OUTPUT"
      - patroni-demote
      - ${params.url}
      - ${params.leader}
      - ${params.port}
    secrets: {AUTHORIZATION: "${params.authorization}"}
  noEffect: [75]
  retry: {attempts: 3, backoff: 1s, maxBackoff: 5s}
  ready:
    command:
      run:
        - sh
        - -euc
        - |
          said=$(curl -fsS -m 10 "$1/patroni")
          case $(printf %s "$said" | tr -d ' ') in *'"pause":true'*) echo "$1 is in maintenance mode" >&2; exit 1 ;; esac
          # Patroni checks the caller first, and then rejects an empty change with 400.
          status=$(printf 'Authorization: %s\n' "$${AUTHORIZATION-}" | curl -sS -m 10 -H @- -X PATCH -d '{}' -o /dev/null -w '%{http_code}' "$1/config")
          case $status in 200 | 400) ;; *) echo "$1 refuses changes (HTTP $status): check authorization and Patroni's allowlist" >&2; exit 1 ;; esac
        - patroni-demote
        - ${params.url}
      secrets: {AUTHORIZATION: "${params.authorization}"}
  timeout: 2m
  estimate: 5s
  undo:
    idempotent: true
    command:
      run:
        - sh
        - -euc
        - |
          url=$1 leader=$2
          login() { printf 'Authorization: %s\n' "$${AUTHORIZATION-}"; }
          case $(curl -fsS -m 5 "$leader/config" | tr -d ' ') in
            *'"standby_cluster":{'*) ;;
            *) echo "$leader is a primary, or does not answer: $url stays a standby" >&2; exit 1 ;;
          esac
          login | curl -fsS -m 10 -H @- -X PATCH "$url/config" -d '{"standby_cluster": null}' >&2
        - patroni-demote
        - ${params.url}
        - ${params.leader}
      secrets: {AUTHORIZATION: "${params.authorization}"}
    timeout: 1m
