# The newest backup is restored beside production, promoted, written to, counted, published under a name of its own, and taken away.
#
#   baton drill run plans/drill.yaml --param lab=DIR
# accept B107: all regions of the laboratory are on one machine
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-drill
  owner: shop-sre
  description: Prove that the shop can be had back from its backups, and touch nothing of production.
  labels: {service: shop, tier: "1"}
spec:
  pattern: backup-restore
  objectives: {rto: 30m, rpo: 5m}
  params:
    lab: {type: string, description: the folder of the laboratory}
    where: {type: region, default: "${services.shop.standby}"}
    primary: {type: region, default: "${services.shop.active}"}
  locks: [shop-drill]
  defaults: {timeout: 10m}
  onFailure: undo
  steps:
    - name: restore
      description: "A folder and an address of its own, with archiving off: nothing of it comes into the production's backups."
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/drill-restore", "${params.lab}", drill]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 2s
      undo:
        idempotent: true
        command: ["${params.lab}/steps/drill-end", "${params.lab}", drill]
    - name: start
      needs: [restore]
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/start-db", "${params.lab}", drill]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 500ms
      undo: {noop: {}}
    - name: promote
      needs: [start]
      region: ${params.where}
      idempotent: false
      command: ["${params.lab}/steps/promote", "${params.lab}", drill]
      probe: {command: ["${params.lab}/steps/is-primary", "${params.lab}", drill], timeout: 10s}
      retry: {attempts: 10, backoff: 500ms, maxBackoff: 2s}
      estimate: 500ms
      undo: {noop: {}}
    - name: count
      description: Every order once, none that production does not have; how many are younger than the backup.
      needs: [promote]
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/drill-count", "${params.lab}", drill, "${params.primary}"]
      estimate: 200ms
      undo: {noop: {}}
    - name: verify-write
      needs: [promote]
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/verify-write", "${params.lab}", drill]
      estimate: 100ms
      undo: {noop: {}}
    - name: publish
      needs: [count, verify-write]
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/drill-name", "${params.lab}", drill, add]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo:
        idempotent: true
        command: ["${params.lab}/steps/drill-name", "${params.lab}", drill, delete]
    - name: find
      needs: [publish]
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/drill-found", "${params.lab}", drill]
      estimate: 100ms
      undo: {noop: {}}
    - name: withdraw
      needs: [find]
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/drill-name", "${params.lab}", drill, delete]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: take-down
      needs: [withdraw]
      region: ${params.where}
      idempotent: true
      command: ["${params.lab}/steps/drill-end", "${params.lab}", drill]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 300ms
      undo: {noop: {}}
