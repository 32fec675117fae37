# The lost region is there again. Its database is rebuilt from the new primary, follows it, and on a person's word the shop goes back.
#
#   baton plan register plans/switchover.yaml
#   baton run start plans/failback.yaml $(./lab params DIR) --mode graceful
# accept B107: all regions of the laboratory are on one machine
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-failback
  owner: shop-sre
  description: Rebuild the lost region, and move the shop back.
  labels: {service: shop, tier: "1"}
spec:
  pattern: warm-standby
  objectives: {rto: 30m, rpo: 0s}
  params:
    lab: {type: string, description: the folder of the laboratory}
    net: {type: string, default: "127.50", description: the first two bytes of its addresses}
    old: {type: region, default: "${services.shop.standby}"}
    now: {type: region, default: "${services.shop.active}"}
    how: {type: string, enum: [restore, rewind], default: restore, description: "restore: from the backup, can be repeated; rewind: copies less of a large database, once"}
  defaults: {timeout: 10m}
  onFailure: pause
  steps:
    - name: now-is-primary
      region: ${params.now}
      idempotent: true
      command: ["${params.lab}/steps/is-primary", "${params.lab}", "${params.now}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: fence-db
      description: The old database does not run, or it would be rebuilt under its own feet.
      needs: [now-is-primary]
      region: ${params.old}
      idempotent: true
      command: ["${params.lab}/steps/fence-db", "${params.lab}", "${params.old}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 300ms
      undo: {noop: {}}
    - name: has-timeline
      description: The control file of the source must tell its new timeline, or a rewind finds nothing to do.
      needs: [now-is-primary]
      region: ${params.now}
      idempotent: true
      command: ["${params.lab}/steps/checkpoint", "${params.lab}", "${params.now}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 200ms
      undo: {noop: {}}
    - name: rewind
      description: Cut short it leaves a folder that only a restore can mend, so nobody repeats it unasked. Resolve it as failed and start anew with how=restore.
      needs: [fence-db, has-timeline]
      region: ${params.old}
      idempotent: false
      command: ["${params.lab}/steps/rewind", "${params.lab}", "${params.old}"]
      when: params.how == "rewind"
      estimate: 3s
      undo: {noop: {}}
    - name: restore
      description: Only what differs from the backup is copied. Cut short, it is done again.
      needs: [fence-db]
      region: ${params.old}
      idempotent: true
      command: ["${params.lab}/steps/restore", "${params.lab}", "${params.old}"]
      when: params.how == "restore"
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 2s
      undo: {noop: {}}
    - name: own-settings
      description: A rewind brings the other sides postgresql.auto.conf along, a restore writes one of its own.
      needs: [rewind, restore]
      region: ${params.old}
      idempotent: true
      command: ["${params.lab}/steps/own-settings", "${params.lab}", "${params.old}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: slot
      needs: [now-is-primary]
      region: ${params.now}
      idempotent: true
      command: ["${params.lab}/steps/slot", "${params.lab}", "${params.now}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: start-old
      needs: [own-settings, slot]
      region: ${params.old}
      idempotent: true
      command: ["${params.lab}/steps/start-db", "${params.lab}", "${params.old}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 500ms
      undo: {noop: {}}
    - name: old-follows
      needs: [start-old]
      region: ${params.old}
      wait: {until: {command: ["${params.lab}/steps/streaming", "${params.lab}", "${params.old}"]}, every: 100ms}
      timeout: 5m
      estimate: 1s
    - name: drop-slot
      description: The slot from when it was primary would hold WAL for ever.
      needs: [old-follows]
      region: ${params.old}
      idempotent: true
      command: ["${params.lab}/steps/drop-slot", "${params.lab}", "${params.old}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: go-ahead
      needs: [drop-slot]
      approval: {message: "The old region follows. Move the shop back?", timeout: 12h, onTimeout: decline}
    - name: switch-back
      needs: [go-ahead]
      estimate: 10s
      plan:
        name: shop-switchover
        params: {lab: "${params.lab}", net: "${params.net}", from: "${params.now}", to: "${params.old}"}
