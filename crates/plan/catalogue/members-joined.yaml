# Waits until all members of an in-memory cluster have joined and it has all its data: Hazelcast, Infinispan (Red Hat Data Grid) or Redis Cluster.
# One member is asked.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      an isolated member counts only the members that it reaches, so the step keeps waiting.
#             Hazelcast needs its REST API with the group `HEALTH_CHECK`. The agent's host needs `curl` or, for Redis,
#             `redis-cli`.
# Tested:     against Redis 7.0; for Hazelcast and Infinispan against a server that answers as their documentation says.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: members-joined
  description: Waits until all members of an in-memory cluster have joined.
spec:
  params:
    kind: {type: string, enum: [hazelcast, infinispan, redis], description: "The product."}
    member: {type: string, pattern: "(https://)?[^ /:]+:[0-9]+", description: "One of the members, `HOST:PORT`; with `https://` in front of it where its REST API speaks TLS."}
    count: {type: integer, min: 1, max: 10000, description: "How many members there should be, replicas included."}
    user: {type: string, pattern: "[^\":]*", default: "", description: "The user for Infinispan."}
    password: {type: string, default: "", description: "Where the agent reads the password for Infinispan or Redis: `env:NAME` or `file:PATH`."}
  wait:
    until:
      command:
        run:
          - sh
          - -uc
          - !include members-joined.wait.sh
          - members-joined
          - ${params.kind}
          - ${params.member}
          - ${params.count}
          - ${params.user}
        secrets: {PASSWORD: "${params.password}"}
    every: 2s
  timeout: 10m
  estimate: 10s
