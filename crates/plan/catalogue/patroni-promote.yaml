# Promotes a Patroni standby cluster, and waits until PostgreSQL takes writes. Run it after `patroni-demote` or, if the old
# primary is lost, after a step that isolates it.
#
# Idempotent: no. Patroni keeps the change and may act on it later, so an attempt that has not succeeded can still promote.
# Probe:      PostgreSQL takes writes within 20 seconds. It says no only while the configuration still has `standby_cluster`. If
#             the step is in doubt, read Patroni's log, and promote no other cluster.
# Ready:      Patroni is not in maintenance mode, and lets the agent change its configuration. The check sends an empty change.
# Undo:       none. To go back, use `patroni-demote` once another cluster can take over.
# Traps:      with `position: lost`, the step also clears `synchronous_standby_names`, or commits would wait for the lost
#             region. Set it again once there is a standby.
#             `url` must reach the leader of the cluster. The agent's host needs `curl`.
# Tested:     against Patroni 3.0.2 and 4.1.5 with PostgreSQL 15; kills and rights against 3.0.2.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: patroni-promote
  description: Promotes a Patroni standby cluster, once it has all of the old primary's log.
spec:
  params:
    url: {type: string, pattern: "https?://[^/]+", description: "Patroni's REST API."}
    position: {type: string, pattern: "[0-9]+|lost", description: "What must have been replayed before, as `patroni-demote` says it; `lost` if the old primary is lost."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
  idempotent: false
  command:
    run:
      - sh
      - -euc
      - &script |
        url=$1 position=$2
        end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
        login() { printf 'Authorization: %s\n' "$${AUTHORIZATION-}"; }
        # `primary`, `paused` in maintenance mode, or how far it has replayed.
        state() {
          curl -fs -m 5 "$url/patroni" | tr -d ' ' |
            sed -n '/"role":"\(master\|primary\)"/!s/.*"pause":true.*/paused/p; s/.*"role":"\(master\|primary\)".*"location":.*/primary/p; s/.*"replayed_location":\([0-9]*\).*/\1/p'
        }
        if [ "$0" = probe ]; then
          case $(curl -fs -m 5 "$url/config" | tr -d ' ') in *'"standby_cluster":{'*) exit 1 ;; esac
          for _ in $(seq 100); do [ "$(state)" != primary ] || exit 0; sleep 0.2; done
          exit 2
        fi
        change='"standby_cluster": null'
        case $position in lost) position=0 change="$change, \"postgresql\": {\"parameters\": {\"synchronous_standby_names\": \"\"}}" ;; esac
        until now=$(state) && [ -n "$now" ] && { [ "$now" = primary ] || [ "$now" = paused ] || [ "$now" -ge "$position" ]; }; do sleep 0.1; done
        [ "$now" != paused ] || { echo "$url is in maintenance mode: nothing was changed; run patronictl resume" >&2; exit 75; }
        status=$(login | curl -sS -m 10 -H @- -X PATCH "$url/config" -d "{$change}" -o /dev/null -w '%{http_code}') || :
        case $status in
          2??) ;;
          401 | 403) echo "$url refuses changes (HTTP $status): check authorization and Patroni's allowlist" >&2; exit 75 ;;
          *) end_in doubt "$url gave no clear answer to the change (HTTP $status)" ;;
        esac
        until [ "$(state)" = primary ]; do sleep 0.1; done
      - patroni-promote
      - ${params.url}
      - ${params.position}
    secrets: {AUTHORIZATION: "${params.authorization}"}
  noEffect: [75]
  probe:
    command: [sh, -uc, *script, probe, "${params.url}", ""]
    timeout: 1m
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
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
        - patroni-promote
        - ${params.url}
      secrets: {AUTHORIZATION: "${params.authorization}"}
  timeout: 2m
  estimate: 2s
