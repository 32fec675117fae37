# Fills a file system. Only in drills, with `lasts`, on agents that permit `disk-full`.
#
# Idempotent: no. Baton never injects a fault twice by itself.
# Probe:      none.
# Undo:       none is needed. The file has no name, so the kernel frees its space with the step's process.
# Traps:      it refuses a file system that the agent or a coordinator writes to. The file system must support `fallocate` and `O_TMPFILE`.
# Tested:     on Linux, on tmpfs.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: fault-disk-full
  description: Fills a file system.
spec:
  params:
    path: {type: string, pattern: "/.*", description: "A directory on the file system."}
    leave: {type: string, default: "0", pattern: "[0-9]+(Ki|Mi|Gi|Ti)?", description: "The space that stays free, such as `1Mi`."}
  idempotent: false
  fault: {kind: disk-full, path: "${params.path}", leave: "${params.leave}"}
  timeout: 20s
  estimate: 1s
