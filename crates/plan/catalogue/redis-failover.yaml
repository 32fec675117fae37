# Makes a Redis replica the master through Sentinel, without losing a write. The step pauses writes, waits until the replica has
# caught up, and fails over. It then makes the old master a replica, and disconnects its clients.
#
# Idempotent: no: a second failover would move the master back.
# Probe:      the replica is the only master. The probe waits up to 90 seconds for a failover to finish. It says no only if no
#             Sentinel has changed the master in the last hour. If the step is in doubt, check `SENTINEL master NAME` and the
#             Sentinels' logs.
# Ready:      a Sentinel knows the master, the replica follows it or is the master, and the master allows the step's commands.
#             Without `ACL DRYRUN` (Redis 7), the step is checked in part.
# Undo:       none: the same step with the other address moves the master back.
# Traps:      Sentinel chooses the replica, so `to` must have the best `replica-priority`.
#             If the step is killed, the old master blocks writes for up to a minute. To end that sooner once `to` is the
#             master, send the old one `REPLICAOF HOST PORT`, and then `CLIENT UNPAUSE`.
#             If the old master does not answer, the step does nothing: Sentinel replaces it by itself.
#             The agent's host needs `redis-cli`.
# Tested:     against Redis 7.0 with one and with three replicas, and three Sentinels.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: redis-failover
  description: Moves the master of a Redis to a replica through Sentinel, without losing a write.
spec:
  params:
    sentinels: {type: list, description: "The Sentinels, each `HOST:PORT`."}
    master: {type: string, pattern: "[A-Za-z0-9._-]+", description: "The name that the Sentinels have for the master."}
    to: {type: string, pattern: ".+:[0-9]+", description: "The replica that becomes the master, `HOST:PORT` as the Sentinels say it."}
    password: {type: string, default: "", description: "Where the agent reads the password of the Redis servers: `env:NAME` or `file:PATH`."}
  outputs:
    held: For how many milliseconds writes were held.
  idempotent: false
  command:
    run:
      - sh
      - -euc
      - !include redis-failover.sh
      - redis-failover
      - ${params.sentinels}
      - ${params.master}
      - ${params.to}
    secrets: {REDISCLI_AUTH: "${params.password}"}
  noEffect: [75]
  probe:
    command:
      run:
        - sh
        - -uc
        - !include redis-failover.probe.sh
        - redis-failover
        - ${params.sentinels}
        - ${params.master}
        - ${params.to}
      secrets: {REDISCLI_AUTH: "${params.password}"}
    timeout: 3m
  retry: {attempts: 3, backoff: 2s, maxBackoff: 10s}
  ready:
    command:
      run:
        - sh
        - -uc
        - !include redis-failover.ready.sh
        - redis-failover
        - ${params.sentinels}
        - ${params.master}
        - ${params.to}
      secrets: {REDISCLI_AUTH: "${params.password}"}
  timeout: 1m
  estimate: 2s
