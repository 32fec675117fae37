# Makes the server in the region that is not active a standby of the primary: after a failover, or when the standby is broken.
#
#   baton run start <<name>>-rebuild --wait
#
# Writes that only that server has are discarded. Their log is saved beside the data directory.
apiVersion: baton/v1
kind: Plan
metadata:
  name: "<<name>>-rebuild"
  owner: "<<owner>>"
  description: Make the other PostgreSQL server a standby of the primary.
spec:
  params:
    primary: {type: region, default: "${services.<<name>>.active}"}
    standby: {type: region, default: "${services.<<name>>.standby}"}
    host-<<from>>: {type: string, default: "<<primary-host>>"}
    port-<<from>>: {type: integer, default: <<primary-port>>}
    data-<<from>>: {type: string, default: "<<primary-data>>"}
    host-<<to>>: {type: string, default: "<<standby-host>>"}
    port-<<to>>: {type: integer, default: <<standby-port>>}
    data-<<to>>: {type: string, default: "<<standby-data>>"}
    primary-host: {type: string, default: "${params.host-${params.primary}}"}
    primary-port: {type: integer, default: "${params.port-${params.primary}}"}
    standby-data: {type: string, default: "${params.data-${params.standby}}"}
    delete: {type: string, enum: [afterwards, first], default: afterwards, description: "When a copy replaces the old content. `first` needs no room for both."}
    discard: {type: string, enum: [all, announced], default: all, description: "Which writes may be discarded. `announced` means those from before the promotion."}
  rules: [params.primary != params.standby]
  onFailure: pause
  steps:
    - name: primary-is-active
      description: What is discarded next must not be the side that counts.
      gate: services["<<name>>"].regions[params.primary] == "active"
      timeout: 4h
    # accept B204: the old primary must not return as a primary
    - name: fence
      description: Stop an old primary that the move could not reach.
      needs: [primary-is-active]
      region: ${params.standby}
      agent: "${params.standby}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      when: services["<<name>>"].regions[params.standby] != "inactive"
      deactivates: "<<name>>"
      uses: postgres-fence
      with: {data: "${params.standby-data}", bin: "<<bin>>", mode: fast, may-be-empty: true}
    # accept B204: discarded writes cannot be brought back
    - name: rebuild
      description: Rewind the server or copy the primary, and wait until it streams. Writes that only this server has are discarded, and their log is saved.
      needs: [fence]
      region: ${params.standby}
      agent: "${params.standby}<<agent-suffix>>"
      modes: [graceful, ungraceful]
#if automatic
      follows: "<<name>>"
#end
      uses: postgres-rebuild
      with:
        data: ${params.standby-data}
        host: ${params.primary-host}
        port: ${params.primary-port}
        user: "<<user>>"
        password: "<<password>>"
        tls: "<<tls>>"
        bin: "<<bin>>"
        scratch: "<<scratch>>"
        delete: ${params.delete}
        discard: ${params.discard}
    - name: check-archive
      description: Record an exception if the archive has a gap.
      needs: [rebuild]
      region: ${params.standby}
      agent: "${params.standby}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      when: steps.rebuild.status == "succeeded" && steps.rebuild.outputs.unarchived != "0"
      optional: true
      idempotent: true
      command: [sh, -c, 'echo "the archive lacks the log in $0/unarchived; archive it, or make a new backup" >&2; exit 1', "${steps.rebuild.outputs.saved:-}"]
      timeout: 30s
      estimate: 10ms
      undo: {noop: {}}
