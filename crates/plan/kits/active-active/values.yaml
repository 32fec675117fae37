params:
  regions: {type: list, pattern: "[a-z0-9-]+", default: "east,west", description: "The regions that serve traffic, such as east,west."}
  balancers: {type: list, pattern: '/[^ ]+|[^ /]+:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])', description: "The admin sockets of all HAProxys, each a path or HOST:PORT, such as 10.0.1.2:9999."}
  backend: {type: string, pattern: "[A-Za-z0-9_.:-]+", default: "${params.name}", description: "The HAProxy backend, such as shop. Each server has its region in its name."}
  watch: {type: integer, min: 1, max: 1500, default: 30, description: "For how many seconds health is watched after each stage, such as 30 or 2m."}
  max-errors: {type: string, pattern: '100|[0-9]{1,2}(\.[0-9]+)?', default: "1", description: "How many errors a region may have in that time, in percent of its requests, such as 0.5."}
  prometheus: {type: string, pattern: "(https?://[^ ?#]+)?", default: "", description: "The address of Prometheus, for `health` and `peak`, such as http://10.0.3.2:9090."}
  tenant: {type: string, default: "", description: "The header X-Scope-OrgID of its queries, for Mimir and Cortex."}
  health: {type: string, default: "", description: "A comparison in PromQL that must hold after each stage."}
  workload: {type: string, pattern: "((deployment|statefulset)/[a-z0-9.-]+)?", default: "", description: "What to scale in Kubernetes: deployment/NAME or statefulset/NAME. Without it, nothing is scaled."}
  namespace: {type: string, pattern: "[a-z0-9-]+", default: default, description: "The namespace of the workload, such as shop."}
  per-replica: {type: integer, min: 1, default: 100, description: "How many requests per second one replica can serve."}
  peak: {type: string, default: "", description: "A query in PromQL for the most requests per second in all regions together. Without it, the highest rate that the balancers have seen."}
rules:
  - {that: 'params.prometheus != "" || params.health == "" && params.peak == ""', message: "`health` and `peak` need `prometheus`"}
