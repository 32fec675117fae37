# Waits until HAProxy's own checks say that a server is up, and have said so for a while.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      a server without `check` counts as up whatever it does.
# Tested:     against HAProxy 2.6.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: haproxy-wait-up
  description: Waits until a server of an HAProxy is up.
spec:
  params:
    socket: {type: string, description: "The stats socket: a path, or `HOST:PORT`."}
    server: {type: string, pattern: "[^/ ;]+/[^/ ;]+", description: "`BACKEND/SERVER`."}
  wait:
    until: {haproxy: {socket: "${params.socket}", servers: ["${params.server}"], state: up}}
    every: 250ms
    stableFor: 500ms
  timeout: 2m
  estimate: 2s
