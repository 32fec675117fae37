# The lease is the only fence. Redis replicates asynchronously, so the last writes of the old master can be lost.
apiVersion: baton/v1
kind: Plan
metadata: {name: cache-move, owner: sre, description: Close the Redis master and promote its replica.}
spec:
  params:
    from: {type: region, default: "${services.cache.active}"}
    to: {type: region, default: "${services.cache.standby}"}
  onFailure: pause
  steps:
    - name: revoke
      revoke: {service: cache, region: "${params.from}"}
      estimate: 1s
    # accept B204: the way back is cache-rejoin, and another move
    - name: promote
      needs: [revoke]
      region: ${params.to}
      elsewhere: false
      activates: cache
      idempotent: true
      timeout: 30s
      estimate: 100ms
      command: |
        redis() { redis-cli -e -s "/run/redis/$BATON_REGION.sock" "$@"; }
        redis REPLICAOF NO ONE && redis CONFIG REWRITE
