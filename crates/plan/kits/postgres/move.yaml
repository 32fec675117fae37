# Moves the primary to the other region, wherever it is now.
#
#   baton service move <<name>> --to REGION --wait
#
# After a graceful move, the old primary follows the new one. After any other, <<name>>-rebuild makes it a standby.
# The plan does not move clients: list both hosts in their connection strings, with `target_session_attrs=read-write`.
apiVersion: baton/v1
kind: Plan
metadata:
  name: "<<name>>-move"
  owner: "<<owner>>"
  description: Stop the PostgreSQL primary and promote its standby.
spec:
  pattern: warm-standby
  objectives: {rto: 15m, rpo: "<<rpo>>"}
  data: ["<<name>>"]
  params:
    from: {type: region, default: "${services.<<name>>.active}"}
    to: {type: region, default: "${services.<<name>>.standby}"}
    host-<<from>>: {type: string, default: "<<primary-host>>"}
    port-<<from>>: {type: integer, default: <<primary-port>>}
    data-<<from>>: {type: string, default: "<<primary-data>>"}
    host-<<to>>: {type: string, default: "<<standby-host>>"}
    port-<<to>>: {type: integer, default: <<standby-port>>}
    data-<<to>>: {type: string, default: "<<standby-data>>"}
    from-host: {type: string, default: "${params.host-${params.from}}"}
    from-port: {type: integer, default: "${params.port-${params.from}}"}
    from-data: {type: string, default: "${params.data-${params.from}}"}
    to-host: {type: string, default: "${params.host-${params.to}}"}
    to-port: {type: integer, default: "${params.port-${params.to}}"}
    to-data: {type: string, default: "${params.data-${params.to}}"}
    standbys: {type: string, default: "<<standbys>>", description: "Further standbys, each HOST:PORT, with commas."}
    commit-alone: {type: boolean, default: <<commit-alone>>, description: "Whether a synchronous pair commits without a standby until the rebuild."}
    lose-slots: {type: boolean, default: <<lose-slots>>, description: "Whether a graceful move may lose logical replication slots and unlogged tables."}
  rules: [params.from != params.to]
  # A promotion cannot be undone, so a person decides after a failure.
  onFailure: pause
  steps:
    - name: check-standby
      description: Make sure that the standby can take over, before anything is stopped.
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      elsewhere: false
      modes: [graceful, ungraceful, drill]
      onFailure: stop
      uses: postgres-check-standby
      with: &standby {host: "${params.to-host}", port: "${params.to-port}", user: "<<user>>", password: "<<password>>", tls: "<<tls>>"}
    - name: check-setup
      description: Make sure that the agent can operate the standby, and that the settings allow a move.
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      modes: [graceful, ungraceful, drill]
      onFailure: stop
      uses: postgres-prepare
      with:
        data: ${params.to-data}
        host: ${params.to-host}
        port: ${params.to-port}
        primary-host: ${params.from-host}
        primary-port: ${params.from-port}
        lose-slots: ${params.lose-slots}
        has-keeper: <<automatic>>
        user: "<<user>>"
        password: "<<password>>"
        tls: "<<tls>>"
        bin: "<<bin>>"
    - name: rehearse
      description: Promote a throwaway copy of the standby, and write to it. A drill does this instead of the steps below.
      needs: [check-standby]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      modes: [drill]
      uses: postgres-rehearse
      with: {host: "${params.to-host}", port: "${params.to-port}", user: "<<user>>", password: "<<password>>", tls: "<<tls>>", bin: "<<bin>>", scratch: "<<scratch>>"}
    - name: prepare
      description: Check the primary's host, make a checkpoint, and wait until the standby has replayed it.
      needs: [check-standby]
      region: ${params.from}
      agent: "${params.from}<<agent-suffix>>"
      modes: [graceful, drill]
      onFailure: stop
      uses: postgres-prepare
      with:
        data: ${params.from-data}
        host: ${params.to-host}
        port: ${params.to-port}
        primary-host: ${params.from-host}
        primary-port: ${params.from-port}
        lose-slots: ${params.lose-slots}
        has-keeper: <<automatic>>
        user: "<<user>>"
        password: "<<password>>"
        tls: "<<tls>>"
        bin: "<<bin>>"
    - name: fence
      description: Stop the primary, and keep it from starting as a primary again. Until the promotion, an undo starts it if it was running.
      needs: [check-setup, prepare]
      region: ${params.from}
      agent: "${params.from}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      deactivates: "<<name>>"
      uses: postgres-stop
      with: {data: "${params.from-data}", bin: "<<bin>>"}
      # For `baton ready <<name>>-move --if-lost none`.
      ready:
        command:
          - sh
          - -c
          - !include move.ready.sh
          - can-stop
          - ${params.from-data}
          - "<<bin>>"
          - "<<automatic>>"
      # If the host is gone, confirm-fenced replaces this step.
      optional: true
#if automatic
    - name: foresee-loss
      description: The primary may still serve. A person must accept a loss beyond the objective before its lease is revoked.
      needs: [fence]
      modes: [graceful, ungraceful]
      when: &unfenced steps.fence.status != "succeeded" && services["<<name>>"].regions[params.from] != "inactive"
      gate: run.mode == "ungraceful" && data["<<name>>"][params.to].loss_if_writing_ms <= objectives.rpo * 1000.0
      timeout: 4h
    - name: confirm-fenced
      description: End the lease of the primary, so that it answers no client.
      needs: [foresee-loss]
      modes: [graceful, ungraceful]
      when: *unfenced
      revoke: {service: "<<name>>", region: "${params.from}"}
      estimate: 1s
#else
    - name: confirm-fenced
      needs: [fence]
      modes: [graceful, ungraceful]
      when: steps.fence.status != "succeeded" && services["<<name>>"].regions[params.from] != "inactive"
      deactivates: {service: "<<name>>", region: "${params.from}"}
      manual: The primary in ${params.from} could not be stopped. Turn its host off, or cut it off from all clients.
      timeout: 4h
      estimate: 5m
#end
    - name: accept-loss
      description: A graceful move loses nothing, and an ungraceful one at most the objective. A person must accept more.
      needs: [confirm-fenced]
      modes: [graceful, ungraceful]
      gate: >-
        data["<<name>>"][params.to].loss_if_writing_ms <= 0.0 ||
        run.mode == "ungraceful" && data["<<name>>"][params.to].loss_if_writing_ms <= objectives.rpo * 1000.0
      timeout: 4h
    - name: finish-replay
      description: End the queries on the standby that would hold up the promotion.
      needs: [confirm-fenced]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      optional: true
      uses: postgres-finish-replay
      with: &psql {host: "${params.to-host}", port: "${params.to-port}", user: "<<user>>", password: "<<password>>", tls: "<<tls>>", bin: "<<bin>>"}
    # accept B204: a promotion cannot be undone, and the service then keeps the old primary from being started
    - name: promote
      description: Make the standby the primary. This cannot be undone.
      needs: [accept-loss, finish-replay]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      elsewhere: false
      modes: [graceful, ungraceful]
      activates: "<<name>>"
      uses: postgres-promote
      with: *standby
    # accept B204: the old primary must not return as a primary
    - name: follow
      description: Start the old primary as a standby of the new one. If this fails, run <<name>>-rebuild.
      needs: [promote]
      region: ${params.from}
      agent: "${params.from}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      when: run.mode == "graceful" && steps.fence.status == "succeeded"
      optional: true
      timeout: 5m
      estimate: 2s
#if automatic
      follows: "<<name>>"
#end
      uses: postgres-rebuild
      with:
        data: ${params.from-data}
        host: ${params.to-host}
        port: ${params.to-port}
        delete: never
        scratch: "<<scratch>>"
        user: "<<user>>"
        password: "<<password>>"
        tls: "<<tls>>"
        bin: "<<bin>>"
    - name: check-archive
      description: Record an exception if the archive has a gap.
      needs: [follow]
      region: ${params.from}
      agent: "${params.from}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      when: run.mode == "graceful" && steps.follow.status == "succeeded" && steps.follow.outputs.unarchived != "0"
      optional: true
      idempotent: true
      command: [sh, -c, 'echo "the archive lacks the log in $0/unarchived; archive it, or make a new backup" >&2; exit 1', "${steps.follow.outputs.saved:-}"]
      timeout: 30s
      estimate: 10ms
      undo: {noop: {}}
    # accept B204: the rebuild makes commits wait again
    - name: commit-alone
      description: If commits wait for a synchronous standby that is gone, let them go on.
      needs: [follow]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      elsewhere: false
      modes: [graceful, ungraceful]
      when: params["commit-alone"]
      uses: postgres-commit-alone
      with: *psql
    - name: verify-write
      description: Commit a row to the table baton_writes of the new primary.
      needs: [commit-alone]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      elsewhere: false
      modes: [graceful, ungraceful]
      # If commits wait for a standby, a paused run would keep the rebuild from starting.
      onFailure: stop
      uses: postgres-verify-write
      with: *standby
    # accept B204: the old primary must not return as a primary
    - name: redirect
      description: Let further standbys follow the new primary.
      needs: [commit-alone]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      elsewhere: false
      modes: [graceful, ungraceful]
      when: params.standbys != ""
      optional: true
      uses: postgres-redirect
      with:
        standbys: ${params.standbys}
        host: ${params.to-host}
        port: ${params.to-port}
        old-host: ${params.from-host}
        old-port: ${params.from-port}
        user: "<<user>>"
        password: "<<password>>"
        tls: "<<tls>>"
        bin: "<<bin>>"
