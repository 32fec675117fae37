# Sets the weights of servers of an HAProxy, so that traffic moves by degrees:
#
#     - name: a-tenth
#       region: ${params.to}
#       uses: haproxy-weight
#       with: {socket: /run/haproxy/admin.sock, weights: "app/east=90,app/west=10"}
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      every server has its weight.
# Ready:      HAProxy answers, and the socket has the level `admin`.
# Undo:       restores the weights in the output `before`, except those that someone else has changed since.
# Traps:      a repeated attempt cannot know the earlier weights, and assumes the configured ones. With several stages, set
#             `before`.
#             A server with weight 0 still gets persistent sessions.
#             Static algorithms (`static-rr`, `hash-type map-based`) accept only 0 and the configured weight.
#             A reload restores the configured weights. The agent's host needs `socat`.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-weight
  description: Sets the weights of servers of an HAProxy, to move traffic by degrees.
spec:
  params:
    socket: {type: string, description: "The stats socket with level `admin`: a path, or `HOST:PORT`."}
    weights: {type: string, pattern: "[^/ ;,=]+/[^/ ;,=]+=[0-9]{1,3}(,[^/ ;,=]+/[^/ ;,=]+=[0-9]{1,3})*", description: "`BACKEND/SERVER=WEIGHT`, several with commas; 0 to 256."}
    before: {type: string, default: "", description: "What an undo sets, in the same form. Without it, what the step has found."}
  outputs:
    before: The weights before.
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - |
      for value; do case $value in *[\;!\\[:cntrl:]]* | "$${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
      case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
      weights=$2 before=$3 found='' orders=''
      ask() { printf '%s\n' "$1" | socat -t5 - "$at"; }
      for one in $(printf %s "$weights" | tr , ' '); do
        server=$${one%=*} weight=$${one#*=}
        # Such as `40 (initial 100)`; anything else is an error in words.
        said=$(ask "get weight $server")
        case $said in [0-9]*) ;; *) echo "HAProxy says of $server: $said" >&2; exit 1 ;; esac
        now=$${said%% *}
        if [ "$now" = "$weight" ] && [ "$${BATON_ATTEMPT:-1}" -gt 1 ]; then now=$${said#*initial }; now=$${now%%)*}; fi
        found=$found$${found:+,}$server=$now orders="$orders$${orders:+;}set weight $server $weight"
      done
      echo "before=$${before:-$found}" >>"$BATON_OUTPUT"
      # All in one request; HAProxy says something only if it refuses.
      said=$(ask "$orders")
      [ -z "$said" ] || { echo "HAProxy says: $said" >&2; exit 1; }
    - haproxy-weight
    - ${params.socket}
    - ${params.weights}
    - ${params.before}
  probe:
    command:
      - sh
      - -uc
      - |
        for value; do case $value in *[\;!\\[:cntrl:]]* | "$${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
        case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
        for one in $(printf %s "$2" | tr , ' '); do
          said=$(printf 'get weight %s\n' "$${one%=*}" | socat -t5 - "$at") || exit 2
          case $said in "$${one#*=} "*) ;; [0-9]*) exit 1 ;; *) exit 2 ;; esac
        done
      - haproxy-weight
      - ${params.socket}
      - ${params.weights}
    timeout: 30s
  retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
  ready:
    command:
      - sh
      - -uc
      - |
        for value; do case $value in *[\;!\\[:cntrl:]]* | "$${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
        command -v socat >/dev/null || { echo "socat is not installed"; exit 1; }
        case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
        level=$(echo show cli level | socat -t5 - "$at" 2>/dev/null) || { echo "HAProxy at $1 does not answer"; exit 1; }
        case $level in user | operator) echo "the socket $1 has the level $level, and needs the level admin"; exit 1 ;; esac
      - haproxy-weight
      - ${params.socket}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - |
        for value; do case $value in *[\;!\\[:cntrl:]]* | "$${1%%,*}",*) echo "$value has a character that is special to HAProxy or socat" >&2; exit 75 ;; esac; done
        case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1 ;; esac
        weights=,$2, before=$3
        ask() { printf '%s\n' "$1" | socat -t5 - "$at"; }
        # Where only the probe says that it happened, nobody knows the weights before: all of the configured one is the best there is.
        [ -n "$before" ] || before=$(printf %s "$2" | sed 's/=[0-9]*/=100%/g')
        for one in $(printf %s "$before" | tr , ' '); do
          server=$${one%=*} now=$(ask "get weight $${one%=*}")
          case $weights in
            *",$server=$${now%% *},"*) said=$(ask "set weight $server $${one#*=}") ;;
            *) echo "$server has another weight by now, $now: left as it is"; continue ;;
          esac
          [ -z "$said" ] || { echo "HAProxy says: $said" >&2; exit 1; }
        done
      - haproxy-weight
      - ${params.socket}
      - ${params.weights}
      - ${steps.haproxy-weight.outputs.before:-}
    retry: {attempts: 3, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
