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
          - |
            kind=$1 member=$2 count=$3 user=$4 password=$${PASSWORD:-}
            login=$(printf %s "$user:$password" | tr -d '\r\n' | sed 's/["\\]/\\&/g')
            fetch() { printf 'user = "%s"\n' "$login" | curl -sSfg --max-time 10 --anyauth --config - --url "$member$1"; }
            field() { printf %s "$said" | tr -d ' \n' | sed -n "s/.*\"$1\":\"\{0,1\}\([A-Za-z0-9_]*\).*/\1/p"; }
            case $kind in
              hazelcast)
                said=$(fetch /hazelcast/health) || exit 2
                joined=$(field clusterSize) state=$(field clusterSafe) ;;
              infinispan)
                # Before Infinispan 15 the path had the container's name.
                said=$(fetch /rest/v2/container/health || fetch /rest/v2/cache-managers/default/health) || exit 2
                joined=$(field number_of_nodes) state=$(field health_status) ;;
              redis)
                [ -z "$password" ] || export REDISCLI_AUTH="$password"
                redis() { timeout 10 redis-cli -h "$${member%:*}" -p "$${member##*:}" cluster "$1"; }
                said=$(redis nodes) && state=$(redis info | tr -d '\r' | sed -n 's/^cluster_state://p') || exit 2
                # Flags, and whether they are connected.
                joined=$(printf '%s\n' "$said" | awk '$3 !~ /fail|handshake|noaddr/ && $8 == "connected"' | wc -l) ;;
            esac
            case $joined/$state in
              "$count"/true | "$count"/HEALTHY | "$count"/ok) ;;
              *) echo "$joined of $count members have joined; its state is $state" >&2; exit 1 ;;
            esac
          - members-joined
          - ${params.kind}
          - ${params.member}
          - ${params.count}
          - ${params.user}
        secrets: {PASSWORD: "${params.password}"}
    every: 2s
  timeout: 10m
  estimate: 10s
