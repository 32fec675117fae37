# Takes a region out of the load balancers.
#
# With `--mode graceful`, the other regions grow first, and the region's share falls to 90, 50 and 0 %. If another region is sick
# after a stage, the traffic moves back. Without it, the region is drained at once, and nothing runs there.
#
# Needs an agent with socat in each region, which can reach the admin sockets of HAProxy.
apiVersion: baton/v1
kind: Plan
metadata:
  name: "<<name>>-leave"
  owner: "<<owner>>"
  description: Take a region out of the load balancers.
spec:
  pattern: active-active
  objectives: {rto: 15m}
  params:
    from: {type: region, enum: [<<regions>>], description: "The region that leaves."}
    balancers: {type: list, default: "<<balancers>>", description: "The admin sockets of HAProxy."}
    watch: {type: integer, min: 1, max: 1500, default: <<watch>>, description: "For how many seconds health is watched after each stage."}
    max-errors: {type: string, pattern: '100|[0-9]{1,2}(\.[0-9]+)?', default: "<<max-errors>>", description: "How many errors a region may have in that time, in percent."}
    prometheus: {type: string, default: "<<prometheus>>", description: "The address of Prometheus."}
    health: {type: string, default: "<<health>>", description: "A comparison in PromQL that must hold after each stage."}
    workload: {type: string, default: "<<workload>>", description: "What to scale in Kubernetes. Without it, nothing is scaled."}
  # A drill moves real traffic.
  drills: as-written
  # If the region falls silent during the stages, it is drained at once.
  regionLoss: {after: 10s}
  # A region that cannot grow must not keep a dead one from being drained.
  onFailure: continue
  defaults: {region: "${params.from}"}
  steps:
    - name: drain-now
      description: The other regions try, and one is enough. A balancer that does not answer is left out.
      modes: [ungraceful]
      forEach:
        items: [<<regions>>]
        # A region that has left may be dead. It tries only if all have left, so that the limit holds the run.
        when: >-
          item != params.from && (services["<<name>>"].regions[item] != "inactive" ||
          services["<<name>>"].regions.all(other, other == params.from || services["<<name>>"].regions[other] == "inactive"))
        atLeast: 1
      region: ${item}
      elsewhere: true
      deactivates: {service: "<<name>>", region: "${params.from}"}
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.from}", percent: 0, all: false, grace: 5}
    - name: grow
      when: params.workload != ""
      estimate: 1m
      forEach:
        items: [<<regions>>]
        when: item != params.from && services["<<name>>"].regions[item] == "active"
      plan:
        name: "<<name>>-grow"
        params: {region: "${item}", without: "${params.from}", balancers: "${params.balancers}", workload: "${params.workload}"}

    # The first stage deactivates the region, so the service's limit holds the run before any traffic moves.
    - name: shift-90
      needs: [grow]
      deactivates: "<<name>>"
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.from}", before: 100, percent: 90, skip-silent: true}
    - name: watch-90
      needs: [shift-90]
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      uses: haproxy-watch
      with: &watch
        balancers: ${params.balancers}
        backend: "<<backend>>"
        regions: "<<regions>>"
        except: ${params.from}
        seconds: ${params.watch}
        max-errors: ${params.max-errors}
        skip-silent: true
    - name: health-90
      needs: [watch-90]
      when: params.health != ""
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      timeout: 15s
      uses: prometheus-wait
      with: &health {url: "${params.prometheus}", tenant: "<<tenant>>", query: "${params.health}"}

    - name: shift-50
      needs: [health-90]
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.from}", before: 90, percent: 50, skip-silent: true}
    - name: watch-50
      needs: [shift-50]
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      uses: haproxy-watch
      with: *watch
    - name: health-50
      needs: [watch-50]
      when: params.health != ""
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      timeout: 15s
      uses: prometheus-wait
      with: *health

    - name: shift-0
      needs: [health-50]
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.from}", before: 50, percent: 0, skip-silent: true}
    - name: watch-0
      needs: [shift-0]
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      uses: haproxy-watch
      with: *watch
    - name: health-0
      needs: [watch-0]
      when: params.health != ""
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      timeout: 15s
      uses: prometheus-wait
      with: *health

    - name: confirm
      description: No request reaches the region, even if a reload has brought it back meanwhile.
      needs: [health-0]
      modes: [graceful, drill]
      elsewhere: true
      onFailure: undo
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.from}", before: 0, percent: 0, skip-silent: true}
    - name: try-return
      description: Before a drill is undone, the region gets 10 % of its traffic, and then 50 %. If it is sick, it stays drained, and the drill calls a person.
      needs: [confirm]
      modes: [drill]
      region: ${params.from}
      elsewhere: true
      noop: {}
      undo:
        idempotent: true
        timeout: 2m
        command:
          - sh
          - -fc
          - !include try-return.sh
          - try-return
          - ${params.balancers}
          - "<<backend>>"
          - "<<regions>>"
          - ${params.from}
          - ${params.max-errors}
