params:
  regions: {type: list, pattern: "[a-z0-9-]+", default: "east,west", description: "The regions that serve traffic."}
  balancers: {type: list, pattern: '[^ /]+:[0-9]+', description: "The admin sockets of all HAProxys, each HOST:PORT, such as 10.0.1.2:9999."}
  backend: {type: string, pattern: "[A-Za-z0-9_.:-]+", default: "${params.name}", description: "The HAProxy backend. It has one server for each region, named like the region."}
  watch: {type: integer, min: 1, max: 1500, default: 30, description: "For how many seconds health is watched after each stage."}
  max-errors: {type: integer, min: 0, max: 100, default: 1, description: "How many errors a region may have in that time, in percent of its requests."}
  prometheus: {type: string, pattern: "(https?://[^ ?#]+)?", default: "", description: "The address of Prometheus, for `health` and `peak`."}
  health: {type: string, default: "", description: "A comparison in PromQL that must hold after each stage. Write its strings in single quotes."}
  workload: {type: string, pattern: "((deployment|statefulset)/[a-z0-9.-]+)?", default: "", description: "What to scale in Kubernetes: deployment/NAME or statefulset/NAME. Without it, nothing is scaled."}
  namespace: {type: string, pattern: "[a-z0-9-]+", default: default, description: "The namespace of the workload."}
  per-replica: {type: integer, min: 1, default: 100, description: "How many requests per second one replica can serve."}
  peak: {type: string, default: "", description: "A query in PromQL for the most requests per second in all regions together. Without it, the highest rate that the balancers have seen."}
rules:
  - {that: 'params.prometheus != "" || params.health == "" && params.peak == ""', message: "`health` and `peak` need `prometheus`"}
