# Moves the addresses of a name from one place to another, at its zone's primary name server (RFC 2136, TSIG): Knot DNS,
# BIND, and whatever else takes such updates.
#
# Idempotent: no: compare and set. What somebody else changed meanwhile is not changed back.
# Probe:      asks the authoritative server for the records.
# Undo:       the same in the other direction.
# Traps:      an update whose answer is lost has moved the traffic all the same; the probe finds that out. Resolvers keep what
#             they have for the old TTL: lower it well before. The server listens on TCP.
# Tested:     against Knot DNS 3.2 and BIND 9.18; kills against Knot DNS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: dns-shift
  description: Moves the addresses of a name, only if they are what is expected.
spec:
  params:
    server: {type: string, description: "The zone's primary name server, `HOST:PORT`."}
    zone: {type: string, description: "The zone."}
    name: {type: string, description: "The whole name."}
    from: {type: string, description: "The address that it has."}
    to: {type: string, description: "The address that it gets."}
    key-name: {type: string, default: "", description: "The TSIG key's name; no signature without it."}
    key: {type: string, default: "", description: "Where the agent reads the TSIG key: `env:NAME` or `file:PATH`."}
  outputs:
    records: The new addresses.
  idempotent: false
  dns:
    server: ${params.server}
    zone: ${params.zone}
    name: ${params.name}
    from: ["${params.from}"]
    to: ["${params.to}"]
    ttl: 5
    tsig: {name: "${params.key-name}", key: {secret: "${params.key}"}}
  probe:
    dns: {server: "${params.server}", zone: "${params.zone}", name: "${params.name}", from: ["${params.from}"], to: ["${params.to}"]}
  retry: {attempts: 5, backoff: 500ms, maxBackoff: 5s}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: false
    dns:
      server: ${params.server}
      zone: ${params.zone}
      name: ${params.name}
      from: ["${params.to}"]
      to: ["${params.from}"]
      ttl: 5
      tsig: {name: "${params.key-name}", key: {secret: "${params.key}"}}
    probe:
      dns: {server: "${params.server}", zone: "${params.zone}", name: "${params.name}", from: ["${params.to}"], to: ["${params.from}"]}
    retry: {attempts: 5, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
