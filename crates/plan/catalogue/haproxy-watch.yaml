# Watches the servers of a backend on several HAProxys for a while, and fails if one of them is unhealthy: it is down, fails a health
# check, or has too many errors. Errors are answers with a status of 500 or more, and connections or answers that failed.
#
# It watches the server `only`, or else all that are not drained, in maintenance or named in `except`. If there is none, it fails.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      every balancer answers, and has the backend.
# Undo:       none is needed.
# Traps:      a server without requests has no errors, so only its checks count. HAProxy knows statuses only with `mode http`.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-watch
  description: Fails if a server of several HAProxys is down or has too many errors.
spec:
  params:
    balancers: {type: list, pattern: '\S+', description: "The stats sockets: paths, or `HOST:PORT`."}
    backend: {type: string, pattern: "[A-Za-z0-9_.:-]+", description: "The backend."}
    only: {type: string, pattern: "[A-Za-z0-9_.:-]*", default: "", description: "The one server to watch."}
    except: {type: string, pattern: "[A-Za-z0-9_.:-]*", default: "", description: "A server that is not watched."}
    seconds: {type: integer, min: 0, max: 1500, default: "30", description: "For how long."}
    max-errors: {type: integer, min: 0, max: 100, default: "1", description: "How many errors a server may have in that time, in percent of its requests."}
  idempotent: true
  command:
    - sh
    - -fuc
    - |
      for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
      balancers=$(printf %s "$1" | tr , ' ') backend=$2 only=$3 except=$4 left=$5 limit=$6
      look() {
        for one in $balancers; do
          case $one in /*) at=UNIX-CONNECT:$one ;; *) at=TCP:$one,connect-timeout=3 ;; esac
          said=$(echo "show servers state $backend;show stat $backend 4 -1" | socat -t3 -T3 - "$at") && [ -n "$said" ] ||
            { echo "$one does not answer" >&2; return 1; }
          printf 'at %s\n%s\n' "$one" "$said"
        done
      }
      first=$(look) || exit 1
      now=$first
      while :; do
        printf '%s\n' "$first" now "$now" | awk -v only="$only" -v except="$except" -v limit="$limit" -v left="$left" '
          function sick(why) { print why >"/dev/stderr"; failed = 1 }
          $0 == "now" { now = 1 }
          $1 == "at" { at = $2; if (now) count[at] = 0 }
          # Columns 6, 7, 8 and 12: operational state, administrative state, weight, result of the last check.
          now && $1 ~ /^[0-9]+$/ && NF > 12 && (only != "" ? $4 == only : $4 != except && $7 % 4 == 0 && $7 < 8 && $8 > 0) {
            watched[$4]; count[at]++
            if ($6 != 1 && $6 != 2) sick(at ": " $4 " is not up")
            else if ($12 == 2) sick(at ": " $4 " has failed a health check")
          }
          # Counters 8, 14, 15 and 44: requests, failed connections, failed answers, statuses from 500 on.
          split($0, stat, ",") > 44 {
            sign = now ? 1 : -1
            requests[stat[2]] += sign * stat[8]; errors[stat[2]] += sign * (stat[14] + stat[15] + stat[44])
          }
          END {
            for (at in count) if (!count[at]) sick(at ": " (only != "" ? "there is no server " only : "no other server takes traffic"))
            for (name in watched) {
              told = name " had " errors[name] " errors in " requests[name] " requests"
              # Before the end, a few requests prove nothing.
              if (errors[name] > 0 && errors[name] * 100 > limit * requests[name] && (left == 0 || errors[name] >= 20)) sick(told)
              else if (left == 0) print told
            }
            exit failed
          }' || exit 1
        [ "$left" -gt 0 ] || exit 0
        sleep 1
        left=$((left - 1))
        now=$(look) || exit 1
      done
    - haproxy-watch
    - ${params.balancers}
    - ${params.backend}
    - ${params.only}
    - ${params.except}
    - ${params.seconds}
    - ${params.max-errors}
  ready:
    command:
      - sh
      - -feuc
      - |
        for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
        for one in $(printf %s "$1" | tr , ' '); do
          case $one in /*) at=UNIX-CONNECT:$one ;; *) at=TCP:$one,connect-timeout=3 ;; esac
          echo "show servers state $2" | socat -t3 -T3 - "$at" | grep -q '^# be_id' ||
            { echo "HAProxy at $one does not answer, or has no backend $2" >&2; exit 1; }
        done
      - haproxy-watch
      - ${params.balancers}
      - ${params.backend}
  timeout: 1h
  estimate: 30s
  # It changes nothing that would stay.
  undo: {noop: {}}
