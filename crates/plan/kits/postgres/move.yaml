# Moves the primary to the other region, wherever it is now.
#
#   baton run start <<name>>-move --mode graceful --wait    both servers answer; nothing is lost
#   baton run start <<name>>-move --wait                    the primary may be gone
#
# Afterwards, <<name>>-rebuild makes the old primary a standby. The plan does not move clients: list both hosts in their
# connection strings, with `target_session_attrs=read-write`.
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
    from-data: {type: string, default: "${params.data-${params.from}}"}
    to-host: {type: string, default: "${params.host-${params.to}}"}
    to-port: {type: integer, default: "${params.port-${params.to}}"}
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
      uses: postgres-check-standby
      with: &standby {host: "${params.to-host}", port: "${params.to-port}", user: "<<user>>", password: "<<password>>", tls: "<<tls>>"}
    - name: rehearse
      description: Promote a throwaway copy of the standby, and write to it. A drill does this instead of the steps below.
      needs: [check-standby]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      modes: [drill]
      uses: postgres-rehearse
      with: {host: "${params.to-host}", port: "${params.to-port}", user: "<<user>>", password: "<<password>>", tls: "<<tls>>", bin: "<<bin>>", scratch: "<<scratch>>"}
    - name: fence
      description: Stop the primary, and keep it from starting as a primary again. Until the promotion, an undo starts it.
      needs: [check-standby]
      region: ${params.from}
      agent: "${params.from}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      deactivates: "<<name>>"
      uses: postgres-stop
      with: {data: "${params.from-data}", bin: "<<bin>>"}
      # If the host is gone, the next step asks a person.
      optional: true
    - name: confirm-fenced
      needs: [fence]
      modes: [graceful, ungraceful]
      when: steps.fence.status != "succeeded" && services["<<name>>"].regions[params.from] != "inactive"
      deactivates: {service: "<<name>>", region: "${params.from}"}
      manual: The primary in ${params.from} could not be stopped. Turn its host off, or cut it off from all clients.
      timeout: 4h
      estimate: 5m
    - name: accept-loss
      description: A graceful move loses nothing, and an ungraceful one at most the objective. A person must accept more.
      needs: [confirm-fenced]
      modes: [graceful, ungraceful]
      gate: >-
        data["<<name>>"][params.to].loss_ms <= 0.0 ||
        run.mode == "ungraceful" && data["<<name>>"][params.to].loss_ms <= objectives.rpo * 1000.0
      timeout: 4h
    # accept B204: a promotion cannot be undone, and the service then keeps the old primary from being started
    - name: promote
      description: Make the standby the primary. This cannot be undone.
      needs: [accept-loss]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      elsewhere: false
      modes: [graceful, ungraceful]
      activates: "<<name>>"
      uses: postgres-promote
      with: *standby
    - name: verify-write
      description: Write a row to the table baton_writes of the new primary.
      needs: [promote]
      region: ${params.to}
      agent: "${params.to}<<agent-suffix>>"
      elsewhere: false
      modes: [graceful, ungraceful]
      uses: postgres-verify-write
      with: *standby
