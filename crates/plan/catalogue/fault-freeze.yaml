# Freezes a process and its descendants. Only in drills, with `lasts`, on agents that permit `freeze`.
#
# Idempotent: no. Baton never injects a fault twice by itself.
# Probe:      none.
# Undo:       none is needed. The kernel lets the processes continue when the step ends.
# Traps:      it refuses process 1, Baton's own processes and their ancestors, and a process that is younger than the file.
# Tested:     on Linux.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: fault-freeze
  description: Freezes a process and its descendants.
spec:
  params:
    pid_file: {type: string, pattern: "/.+", description: "A file whose first line is the process id."}
  idempotent: false
  fault: {kind: freeze, pidFile: "${params.pid_file}"}
  timeout: 20s
  estimate: 1s
