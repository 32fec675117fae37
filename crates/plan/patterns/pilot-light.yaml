# Pilot light: only the standby database runs in the other region. Its servers are created while the database is promoted.
#
# Needs an agent on the host of the primary, and an agent with Terraform in the other region that can reach the standby and the
# name server.
apiVersion: baton/v1
kind: Plan
metadata:
  name: pilot-light
  owner: your-team
  description: Create servers with Terraform, promote the PostgreSQL standby, and move DNS.
spec:
  pattern: pilot-light
  objectives: {rto: 1h, rpo: 30s}
  params:
    from: {type: region, default: east, description: "The region that is active now."}
    to: {type: region, default: west, description: "The region that takes over."}
    standby-host: {type: string, pattern: '\S+', description: "The name or address of the standby."}
    port: {type: integer, min: 1, max: 65535, default: 5432, description: "The PostgreSQL port of the standby."}
    user: {type: string, pattern: '\S+', default: postgres, description: "A superuser of the database."}
    password: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agent reads the password: env:NAME or file:PATH."}
    tls: {type: string, default: "", description: "To require TLS: a PEM file with the server's CA, or `host` for the CAs of the agent's host."}
    primary-agent: {type: string, pattern: '\S+', default: "${params.from}-1", description: "The agent on the host of the primary. It runs as root or as the server's user."}
    primary-data: {type: string, pattern: "/.+", description: "The data directory of the primary."}
    bin: {type: string, pattern: "/.+", default: /usr/lib/postgresql/15/bin, description: "The directory with pg_ctl."}
    terraform-dir: {type: string, pattern: "/.+", description: "An initialised Terraform directory that describes the servers of the new region."}
    terraform-agent: {type: string, pattern: '\S+', default: "${params.to}-1", description: "The agent whose host has that directory."}
    dns-server: {type: string, pattern: '\S+', description: "The zone's primary name server, HOST:PORT."}
    dns-zone: {type: string, pattern: '\S+', description: "The zone, such as example.com."}
    dns-name: {type: string, pattern: '\S+', description: "The name that clients use, such as shop.example.com."}
    from-address: {type: string, pattern: "[0-9.]+", description: "The IPv4 address of the service in the old region."}
    to-address: {type: string, pattern: "[0-9.]+", description: "The IPv4 address of the service in the new region."}
    dns-key-name: {type: string, default: "", description: "The name of the TSIG key. Without it, the update is not signed."}
    dns-key: {type: string, pattern: "((env|file):.+)?", default: "", description: "Where the agent reads the TSIG key: env:NAME or file:PATH."}
  rules: ["params.from != params.to"]
  locks: ["${run.plan}"]
  # A promotion cannot be undone, so a person decides after a failure.
  onFailure: pause
  # Steps with `modes: [graceful, ungraceful]` change something, and drills leave them out.
  steps:
    - name: plan-servers
      region: ${params.to}
      agent: ${params.terraform-agent}
      modes: [graceful, ungraceful, drill]
      uses: terraform-plan
      with: &terraform {dir: "${params.terraform-dir}", plan: "${run.id}.tfplan"}
    - name: approve-servers
      needs: [plan-servers]
      modes: [graceful, ungraceful]
      approval: {message: "Apply this Terraform plan? ${steps.plan-servers.outputs.summary}", timeout: 4h}
      estimate: 2m
    # accept B204: unused servers do no harm; remove them with Terraform
    - name: create-servers
      needs: [approve-servers]
      region: ${params.to}
      agent: ${params.terraform-agent}
      modes: [graceful, ungraceful]
      uses: terraform-apply
      with: *terraform
    - name: check-standby
      description: Make sure that the standby can take over, before the primary is stopped.
      region: ${params.to}
      elsewhere: false
      modes: [graceful, ungraceful, drill]
      uses: postgres-check-standby
      with: &database
        host: ${params.standby-host}
        port: ${params.port}
        user: ${params.user}
        password: ${params.password}
        tls: ${params.tls}
    - name: fence
      description: Stop the old primary, and keep it from starting as a primary again. Until the promotion, an undo starts it.
      needs: [check-standby]
      region: ${params.from}
      agent: ${params.primary-agent}
      modes: [graceful, ungraceful]
      uses: postgres-stop
      with: {data: "${params.primary-data}", bin: "${params.bin}"}
      # If the host is gone, the next step asks a person.
      optional: true
    - name: confirm-fenced
      needs: [fence]
      modes: [graceful, ungraceful]
      when: steps.fence.status != "succeeded"
      manual: The old primary in ${params.from} could not be stopped. Turn its host off, or cut it off from all clients.
      timeout: 4h
      estimate: 5m
    # A dataset also shows the loss before an outage: `baton plan explain Dataset.spec`.
    - name: lag
      description: Measure how much data a promotion would lose.
      needs: [confirm-fenced]
      region: ${params.to}
      modes: [graceful, ungraceful, drill]
      uses: postgres-lag
      with:
        host: ${params.standby-host}
        port: ${params.port}
        user: ${params.user}
        password: ${params.password}
        tls: ${params.tls}
        final: ${steps.fence.outputs.final:-}
    - name: accept-loss
      description: >-
        A graceful move loses nothing, and an ungraceful one at most the objective. A person must accept more.
        Without a clean stop, idle time counts as lag.
      needs: [lag]
      gate: >-
        steps.lag.outputs.nothing_lost == "true" ||
        (run.mode == "ungraceful" || steps.fence.status == "skipped") && double(steps.lag.outputs.seconds) <= objectives.rpo
      timeout: 4h
    - name: point-of-no-return
      description: An undo of the run gets past this step only while the standby is one. Otherwise it would start a second primary.
      needs: [accept-loss]
      region: ${params.to}
      modes: [graceful, ungraceful]
      noop: {}
      estimate: 10ms
      undo:
        idempotent: true
        postgres:
          host: ${params.standby-host}
          port: ${params.port}
          database: postgres
          user: ${params.user}
          password: {secret: "${params.password}"}
          tls: {ca: "${params.tls}"}
          sql: SELECT CASE WHEN pg_is_in_recovery() THEN 'standby' ELSE 'promoted' END
          expect: standby
        timeout: 30s
    # accept B204: a promotion cannot be undone
    - name: promote
      description: Make the standby the primary. This cannot be undone.
      needs: [point-of-no-return]
      region: ${params.to}
      elsewhere: false
      modes: [graceful, ungraceful]
      uses: postgres-promote
      with: *database
    - name: verify-write
      description: Write a row to the table baton_writes of the new primary.
      needs: [promote]
      region: ${params.to}
      modes: [graceful, ungraceful]
      uses: postgres-verify-write
      with: *database
    - name: shift-dns
      description: Send clients to the new region.
      needs: [verify-write, create-servers]
      region: ${params.to}
      modes: [graceful, ungraceful]
      uses: dns-shift
      with:
        server: ${params.dns-server}
        zone: ${params.dns-zone}
        name: ${params.dns-name}
        from: ${params.from-address}
        to: ${params.to-address}
        key-name: ${params.dns-key-name}
        key: ${params.dns-key}
