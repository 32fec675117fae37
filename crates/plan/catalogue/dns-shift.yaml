# Changes the address of a name at its zone's primary name server. The server must accept updates (RFC 2136) over TCP, as Knot
# DNS and BIND do.
#
# Idempotent: no. It changes the records only if they are still `from`, so it never overwrites someone else's change.
# Probe:      yes if the records are `to`, and no if they are `from`. With any other records, the step is in doubt.
# Undo:       changes `to` back to `from`.
# Traps:      resolvers keep the old address until its TTL ends, so lower the TTL well in advance.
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
