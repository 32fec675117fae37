#if automatic
#else
# Stops an old primary that a failover could not reach. Its data stays until <<name>>-rebuild.
apiVersion: baton/v1
kind: Plan
metadata:
  name: "<<name>>-stop"
  owner: "<<owner>>"
  description: Stop an old PostgreSQL primary, and keep it from starting as one.
spec:
  params:
    side: {type: region, enum: ["<<from>>", "<<to>>"], description: "The region of the old primary."}
    data-<<from>>: {type: string, default: "<<primary-data>>"}
    data-<<to>>: {type: string, default: "<<standby-data>>"}
    side-data: {type: string, default: "${params.data-${params.side}}"}
  steps:
    # accept B204: the old primary must not return as a primary
    - name: fence
      region: ${params.side}
      agent: "${params.side}<<agent-suffix>>"
      modes: [graceful, ungraceful]
      when: services["<<name>>"].regions[params.side] != "active"
      deactivates: "<<name>>"
      # After a boot, the agent may be up before the database's disk.
      retry: {attempts: 10, backoff: 1s, maxBackoff: 5s}
      uses: postgres-fence
      with: {data: "${params.side-data}", bin: "<<bin>>", mode: fast}
#end
