# Moves traffic in stages, by replacing a name's weighted SRV records at its zone's primary name server (RFC 2136, TSIG).
#
#     - name: a-tenth
#       region: ${params.to}
#       uses: dns-weight
#       with:
#         server: 127.0.3.53:5353
#         zone: shop.test
#         name: _shop._tcp.shop.test
#         from: 10 100 443 east.shop.test.
#         to: 10 90 443 east.shop.test., 10 10 443 west.shop.test.
#         key-name: coordinator
#         key: env:TSIG_KEY
#
# Idempotent: no. It changes the records only if they are still `from`, so it never overwrites someone else's change.
# Probe:      yes if the records are `to`, and no if they are `from`. With any other records, the step is in doubt.
# Ready:      the name has SRV records that the key may change. The check deletes a record that does not exist, which changes nothing.
# Undo:       changes `to` back to `from`.
# Traps:      a host with weight 0 still gets a few clients. Remove its record, or give it a higher priority number to keep it
#             in reserve.
#             Browsers ignore SRV records. Resolvers keep the old records until their TTL ends.
#             Exit 75: the update was refused, and nothing happened.
#             The agent's host needs `nsupdate` and `dig`.
# Tested:     against Knot DNS 3.2 and BIND 9.18; kills against Knot DNS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: dns-weight
  description: Changes the weights of a name's SRV records, only if they are what is expected.
spec:
  params:
    server: {type: string, pattern: "[^ :]+(:[0-9]+)?", description: "The zone's primary name server, `HOST:PORT` or `HOST`."}
    zone: {type: string, pattern: "[^ ;]+", description: "The zone."}
    name: {type: string, pattern: "[^ ;]+", description: "The whole name."}
    from: {type: string, pattern: "[0-9]+ [0-9]+ [0-9]+ [^ ,;]+(, *[0-9]+ [0-9]+ [0-9]+ [^ ,;]+)*", description: "The records that it has: `PRIORITY WEIGHT PORT HOST`, several with commas."}
    to: {type: string, pattern: "[0-9]+ [0-9]+ [0-9]+ [^ ,;]+(, *[0-9]+ [0-9]+ [0-9]+ [^ ,;]+)*", description: "The records that it gets."}
    ttl: {type: integer, min: 0, max: 604800, default: "5", description: "Their time to live, in seconds."}
    key-name: {type: string, pattern: "[^ ;]+", description: "The TSIG key's name."}
    key: {type: string, description: "Where the agent reads the TSIG key: `env:NAME` or `file:PATH`."}
    algorithm: {type: string, enum: [hmac-sha256, hmac-sha384, hmac-sha512], default: hmac-sha256, description: "The key's algorithm."}
  idempotent: false
  command:
    run:
      - sh
      - -euc
      - &replace !include dns-weight.sh
      - dns-weight
      - ${params.server}
      - ${params.zone}
      - ${params.name}
      - ${params.from}
      - ${params.to}
      - ${params.ttl}
      - ${params.key-name}
      - ${params.algorithm}
    secrets: {TSIG_KEY: "${params.key}"}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - &asked !include dns-weight.probe.sh
      - dns-weight
      - ${params.server}
      - ${params.name}
      - ${params.to}
      - ${params.from}
    timeout: 10s
  retry: {attempts: 5, backoff: 500ms, maxBackoff: 5s}
  ready:
    command:
      run:
        - sh
        - -feuc
        - !include dns-weight.ready.sh
        - dns-weight
        - ${params.server}
        - ${params.zone}
        - ${params.name}
        - ${params.key-name}
        - ${params.algorithm}
      secrets: {TSIG_KEY: "${params.key}"}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: false
    command:
      run:
        - sh
        - -euc
        - *replace
        - dns-weight
        - ${params.server}
        - ${params.zone}
        - ${params.name}
        - ${params.to}
        - ${params.from}
        - ${params.ttl}
        - ${params.key-name}
        - ${params.algorithm}
      secrets: {TSIG_KEY: "${params.key}"}
    noEffect: [75]
    probe:
      command: [sh, -uc, *asked, dns-weight, "${params.server}", "${params.name}", "${params.from}", "${params.to}"]
      timeout: 10s
    retry: {attempts: 5, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
