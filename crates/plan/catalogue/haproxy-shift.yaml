# Gives a server a share of its usual traffic on several HAProxys: one stage of a shift. At 0 %, the server is drained.
#
#     - name: half
#       region: north
#       uses: haproxy-shift
#       with: {balancers: [10.0.1.2:9999, 10.0.2.2:9999], server: app/east, percent: 50}
#
# It asks all balancers before it changes one, and refuses to drain the last server that takes traffic. A smaller share never
# brings a drained server back. If a balancer refuses the change, the others get the share `before` again.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none is needed.
# Ready:      every balancer answers, and its socket has the level `admin`.
# Undo:       sets the share `before`.
# Traps:      a share is a percentage of the configured weight. If that is below 10, all weights of the backend are multiplied until
#             the share is 0 or 100 again, which replaces weights that were set by hand. Static algorithms (`static-rr`, or
#             `hash-type map-based`) refuse stages. A reload brings the configured weights and states back.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-shift
  description: Gives a server a share of its usual traffic on several HAProxys.
spec:
  params:
    balancers: {type: list, pattern: '\S+', description: "The stats sockets with level `admin`: paths, or `HOST:PORT`."}
    server: {type: string, pattern: "[A-Za-z0-9_.:-]+/[A-Za-z0-9_.:-]+", description: "`BACKEND/SERVER`."}
    percent: {type: integer, min: 0, max: 100, description: "Its share from now on."}
    before: {type: integer, min: 0, max: 100, default: "100", description: "Its share until now."}
    all: {type: boolean, default: "true", description: "Whether all balancers must answer. If not, one is enough, and the others stay as they are."}
  idempotent: true
  strict: true
  noEffect: [75]
  command:
    - sh
    - -fuc
    - &shift |
      for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
      server=$2 percent=$3 before=$4 all=$5 direction=$6
      ask() {
        case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1,connect-timeout=3 ;; esac
        printf '%s\n' "$2" | socat -t3 -T3 - "$at"
      }
      # Prints the commands that take the balancer $1 from the share $2 to the share $3. Exit 2: it does not answer.
      orders() {
        said=$(ask "$1" "show servers state $${server%/*}") && [ -n "$said" ] || { echo "$1 does not answer" >&2; return 2; }
        printf '%s\n' "$said" | awk -v at="$1" -v server="$server" -v from="$2" -v to="$3" -v direction="$4" '
          function refuse(why) { print at ": " why >"/dev/stderr"; exit 1 }
          # Columns 6 to 9: operational state, administrative state, weight, configured weight.
          $1 ~ /^[0-9]+$/ && NF > 9 {
            name = $2 "/" $4; weight[name] = $8; full[name] = $9; out[name] = $7 % 4 || $7 >= 8
            serves[name] = ($6 == 1 || $6 == 2) && !out[name] && $8 > 0; serving += serves[name]
            if ($9 > most) most = $9
          }
          END {
            if (!(server in full)) refuse("there is no server " server)
            if (!full[server]) refuse(server " is configured with the weight 0")
            if (to == 0 && serves[server] && serving == 1) refuse(server " is the last server that takes traffic")
            if (to > 0 && to < from && out[server]) { if (direction == "undo") exit; refuse(server " is drained already") }
            factor = full[server] < 10 ? int(100 / full[server]) : 1
            if (factor * most > 256) factor = int(256 / most)
            times = to > 0 && to < 100 ? factor : 1
            if (to == 0 && !out[server]) printf "set server %s state drain;", server
            for (name in full) if (factor > 1 && name != server && weight[name] > 0) printf "set weight %s %d;", name, full[name] * times
            own = to == 0 ? full[server] : int(full[server] * times * to / 100)
            printf "set weight %s %d", server, (own ? own : 1)
            if (to > 0 && out[server]) printf ";set server %s state ready", server
          }'
      }
      # HAProxy says something only if it refuses.
      move() {
        commands=$(orders "$@") || return 1
        [ -n "$commands" ] || return 0
        said=$(ask "$1" "$commands") && [ -z "$said" ] || { echo "$1 did not accept it:" $said >&2; return 1; }
      }
      answering='' moved='' failed=0
      for one in $(printf %s "$1" | tr , ' '); do
        orders "$one" "$before" "$percent" "$direction" >/dev/null
        case $?$all in 0*) answering="$answering $one" ;; 2false) ;; *) exit 75 ;; esac
      done
      [ -n "$answering" ] || exit 75
      for one in $answering; do
        moved="$moved $one"
        move "$one" "$before" "$percent" "$direction" && echo "$one: $server has $percent %" && continue
        failed=1
        [ "$all$direction" = truedo ] || continue
        failed=75
        for one in $moved; do move "$one" "$percent" "$before" undo || failed=1; done
        break
      done
      exit "$failed"
    - haproxy-shift
    - ${params.balancers}
    - ${params.server}
    - ${params.percent}
    - ${params.before}
    - ${params.all}
    - do
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  ready:
    command:
      - sh
      - -uc
      - |
        for value; do case $value in *[\;!\\[:cntrl:]]*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
        command -v socat >/dev/null || { echo "socat is not installed"; exit 1; }
        for socket in $(printf %s "$1" | tr , ' '); do
          case $socket in /*) at=UNIX-CONNECT:$socket ;; *) at=TCP:$socket ;; esac
          level=$(echo show cli level | socat -t5 - "$at" 2>/dev/null) || { echo "HAProxy at $socket does not answer"; exit 1; }
          case $level in user | operator) echo "the socket $socket has the level $level, and needs the level admin"; exit 1 ;; esac
        done
      - haproxy-shift
      - ${params.balancers}
  timeout: 2m
  estimate: 1s
  undo:
    idempotent: true
    strict: true
    # A balancer that is gone must not keep the others from moving back.
    command: [sh, -fuc, *shift, haproxy-shift, "${params.balancers}", "${params.server}", "${params.before}", "${params.percent}", "false", undo]
    retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
    timeout: 2m
