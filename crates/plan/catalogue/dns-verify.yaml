# Waits until a name server answers with the address `to`. Use it for each secondary, to confirm that a change has arrived.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      the server must be authoritative for the zone. Resolvers may still have the old answer.
# Tested:     against Knot DNS 3.2 and BIND 9.18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: dns-verify
  description: Waits until an authoritative name server has the addresses that are wanted.
spec:
  params:
    server: {type: string, description: "An authoritative name server, `HOST:PORT`."}
    zone: {type: string, description: "The zone."}
    name: {type: string, description: "The whole name."}
    to: {type: string, description: "The address that it should have."}
  wait:
    until: {dns: {server: "${params.server}", zone: "${params.zone}", name: "${params.name}", to: ["${params.to}"]}}
    every: 500ms
  timeout: 1m
  estimate: 1s
