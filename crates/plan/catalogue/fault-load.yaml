# Keeps processors busy and occupies memory. Only in drills, with `lasts`, on agents that permit `load`.
#
# Idempotent: no. Baton never injects a fault twice by itself.
# Probe:      none.
# Undo:       none is needed. The load ends with the step's process.
# Traps:      it slows everything on the host, including the agent. If memory runs out, the kernel kills this process first, and the step fails.
# Tested:     on Linux.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: fault-load
  description: Keeps processors busy and occupies memory.
spec:
  params:
    cpus: {type: integer, default: 1, min: 0, max: 1024, description: "The number of busy threads."}
    memory: {type: string, default: "0", pattern: "[0-9]+(Ki|Mi|Gi|Ti)?", description: "The memory to occupy, such as `512Mi`."}
  idempotent: false
  fault: {kind: load, cpus: "${params.cpus}", memory: "${params.memory}"}
  timeout: 20s
  estimate: 1s
