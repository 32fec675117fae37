# A MySQL replica takes over, with the team's own commands around it: one that may forbid it before, and others that tell how it went.
# Its tools are stand-ins. For real servers, use the driver `mysql`, which measures the loss.
# accept B107: the tools of this plan work from every region
apiVersion: baton/v1
kind: Plan
metadata: {name: mysql-failover, owner: shop-dba, description: "Promote a MySQL replica, planned or not, and say how it went."}
spec:
  pattern: warm-standby
  objectives: {rto: 1m}
  clock: {stop: promote}
  params:
    w: {type: string, description: "the folder with the tools"}
    cluster: {type: string, default: shop}
    from: {type: region, default: east}
    to: {type: region, default: west}
    old: {type: string, default: db1}
    new: {type: string, default: db2}
  rules: [params.old != params.new]
  locks: ["mysql-${params.cluster}"]
  defaults: {region: "${params.to}", timeout: 1m, retry: {attempts: 3, backoff: 200ms, maxBackoff: 5s}}
  onFailure: stop
  steps:
    - name: detected
      description: "Nobody's recovery waits for a chat."
      optional: true
      idempotent: false
      command: ["${params.w}/site", say, "${run.id}-begins", "${params.cluster}: ${params.new} is to take over from ${params.old}"]
      probe: {command: ["${params.w}/site", said, "${run.id}-begins"]}
      estimate: 1s
      undo: {noop: {}}
    - name: may-begin
      description: "The team's veto. One answer counts, so it is not asked again."
      idempotent: true
      retry: {attempts: 1}
      command: ["${params.w}/site", allows, failover]
      estimate: 1s
      undo: {noop: {}}
    - name: read-only
      description: "Only a planned takeover can ask the old primary. It takes its last order before the new one takes its first."
      needs: [may-begin]
      modes: [graceful]
      region: ${params.from}
      idempotent: true
      command: ["${params.w}/database", read-only, "${params.old}"]
      estimate: 1s
      undo: {idempotent: true, command: ["${params.w}/database", read-write-unless, "${params.new}", "${params.old}"]}
    - name: catch-up
      description: "Without this wait, the replica would lose the last orders."
      needs: [read-only]
      modes: [graceful]
      wait: {until: {command: ["${params.w}/database", has-caught-up, "${params.new}"]}, every: 1s}
      estimate: 1s
    - name: power-off
      description: "Otherwise the old machine is turned off, or it could come back and take orders. It stays off until a person has seen who is the primary."
      needs: [may-begin]
      modes: [ungraceful]
      idempotent: true
      command: ["${params.w}/cloud", power-off, "${params.old}"]
      estimate: 10s
      undo: {noop: {}}
    - name: promote
      needs: [catch-up, power-off]
      idempotent: false
      command: ["${params.w}/database", promote, "${params.new}"]
      probe: {command: ["${params.w}/database", is-primary, "${params.new}"]}
      estimate: 1s
      undo: {noop: {}}
  finally:
    - name: recovered
      when: run.status == "succeeded"
      region: ${params.to}
      idempotent: false
      command: ["${params.w}/site", say, "${run.id}-ended", "${params.cluster}: ${params.new} has taken over from ${params.old}"]
      probe: {command: ["${params.w}/site", said, "${run.id}-ended"]}
    - name: not-recovered
      when: run.status != "succeeded"
      region: ${params.to}
      idempotent: false
      command: ["${params.w}/site", say, "${run.id}-ended", "${params.cluster} is NOT recovered (${run.failed}): ${run.reason}"]
      probe: {command: ["${params.w}/site", said, "${run.id}-ended"]}
