# The driver `kubernetes`. Its code is in the crate `drivers`.
native: true
params:
  workload: {type: string, pattern: '(deployment|statefulset)/[a-z0-9][a-z0-9.-]*', description: "deployment/NAME or statefulset/NAME."}
  replicas: {type: integer, min: 1, max: 10000, description: "How many pods a side gets when Baton starts it."}
  context: {type: string, pattern: '\S*', default: "", description: "The context of the side's cluster. Default: the current one."}
  namespace: {type: string, pattern: '[a-z0-9-]*', default: "", description: "The namespace. Default: that of the context."}
  kubeconfig: {type: string, pattern: "(/.+)?", default: "", description: "The file with the context, such as /etc/baton/kubeconfig. Default: that of the agent's user."}
  bin: {type: string, pattern: "(/[^:]+)?", default: "", description: "The directory with kubectl, such as /usr/local/bin. Default: the agent's PATH."}
  port: {type: string, pattern: '[0-9]*', default: "", description: "The port of the application, for its canary and for balancers."}
  accept: {type: list, pattern: '[\w-]+(:\S+)?', default: "", description: "The findings of `examine` that you accept, each NAME or NAME:OBJECT, such as gitops."}
commands:
  status: {run: exec "$BATON_PROGRAM" driver kubernetes status}
  examine: {run: exec "$BATON_PROGRAM" driver kubernetes examine}
  start: {run: exec "$BATON_PROGRAM" driver kubernetes start}
  stop: {run: exec "$BATON_PROGRAM" driver kubernetes stop}
