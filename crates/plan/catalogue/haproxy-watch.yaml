# Watches the servers of a backend on several HAProxys for a while, and fails if one of them is unhealthy: it is down, fails a health
# check, or has too many errors. Errors are answers with a status of 500 or more, and connections or answers that failed.
#
# It watches the server `only`, or else all that are not drained, in maintenance or named in `except`. If there is none, it fails.
# With `regions`, these two name regions, as in `haproxy-shift`, and a server that was down before is tolerated if its region has another.
# A reload resets the counters, so the watch then begins again.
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
    max-errors: {type: string, pattern: '100|[0-9]{1,2}(\.[0-9]+)?', default: "1", description: "How many errors a server may have in that time, in percent of its requests."}
    skip-silent: {type: boolean, default: "false", description: "Whether a balancer that does not answer is left out. One must answer."}
    regions: {type: list, pattern: "[a-z0-9-]+", default: "", description: "All regions of the backend."}
  idempotent: true
  command:
    - sh
    - -fuc
    - !include haproxy-watch.sh
    - haproxy-watch
    - ${params.balancers}
    - ${params.backend}
    - ${params.only}
    - ${params.except}
    - ${params.seconds}
    - ${params.max-errors}
    - ${params.regions}
  ready:
    command:
      - sh
      - -feuc
      - !include haproxy-watch.ready.sh
      - haproxy-watch
      - ${params.balancers}
      - ${params.backend}
  timeout: 1h
  estimate: 30s
  # It changes nothing that would stay.
  undo: {noop: {}}
