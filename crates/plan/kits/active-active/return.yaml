# Brings a region back into the load balancers. Its share rises to 10, 50 and 100 %. If it is sick after a stage, it is drained again.
#
# Needs an agent with socat in that region, which can reach the admin sockets of HAProxy.
apiVersion: baton/v1
kind: Plan
metadata:
  name: "<<name>>-return"
  owner: "<<owner>>"
  description: Bring a region back into the load balancers.
spec:
  pattern: active-active
  params:
    to: {type: region, enum: [<<regions>>], description: "The region that returns."}
    balancers: {type: list, default: "<<balancers>>", description: "The admin sockets of HAProxy."}
    watch: {type: integer, min: 1, max: 1500, default: <<watch>>, description: "For how many seconds health is watched after each stage."}
    max-errors: {type: string, pattern: '100|[0-9]{1,2}(\.[0-9]+)?', default: "<<max-errors>>", description: "How many errors a region may have in that time, in percent."}
    prometheus: {type: string, default: "<<prometheus>>", description: "The address of Prometheus."}
    health: {type: string, default: "<<health>>", description: "A comparison in PromQL that must hold after each stage."}
    workload: {type: string, default: "<<workload>>", description: "What to scale in Kubernetes. Without it, nothing is scaled."}
  onFailure: undo
  defaults: {region: "${params.to}"}
  steps:
    - name: grow
      when: params.workload != ""
      estimate: 1m
      plan:
        name: "<<name>>-grow"
        params: {region: "${params.to}", balancers: "${params.balancers}", workload: "${params.workload}"}

    - name: shift-10
      description: Each server passes its health checks before it gets a request.
      needs: [grow]
      elsewhere: false
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.to}", before: 0, percent: 10, skip-silent: true}
    - name: watch-10
      needs: [shift-10]
      elsewhere: false
      uses: haproxy-watch
      with: &watch
        balancers: ${params.balancers}
        backend: "<<backend>>"
        regions: "<<regions>>"
        only: ${params.to}
        seconds: ${params.watch}
        max-errors: ${params.max-errors}
        skip-silent: true
    - name: health-10
      needs: [watch-10]
      when: params.health != ""
      elsewhere: false
      timeout: 15s
      uses: prometheus-wait
      with: &health {url: "${params.prometheus}", tenant: "<<tenant>>", query: "${params.health}"}

    - name: shift-50
      needs: [health-10]
      elsewhere: false
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.to}", before: 10, percent: 50, skip-silent: true}
    - name: watch-50
      needs: [shift-50]
      elsewhere: false
      uses: haproxy-watch
      with: *watch
    - name: health-50
      needs: [watch-50]
      when: params.health != ""
      elsewhere: false
      timeout: 15s
      uses: prometheus-wait
      with: *health

    - name: shift-100
      needs: [health-50]
      activates: "<<name>>"
      elsewhere: false
      uses: haproxy-shift
      with: {balancers: "${params.balancers}", regions: "<<regions>>", server: "<<backend>>/${params.to}", before: 50, percent: 100, skip-silent: true}
    - name: watch-100
      needs: [shift-100]
      elsewhere: false
      uses: haproxy-watch
      with: *watch
    - name: health-100
      needs: [watch-100]
      when: params.health != ""
      elsewhere: false
      timeout: 15s
      uses: prometheus-wait
      with: *health
