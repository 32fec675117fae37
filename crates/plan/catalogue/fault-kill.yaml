# Kills one process. Only in drills, with `lasts`, on agents that permit `kill`.
#
# Idempotent: no. Baton never injects a fault twice by itself.
# Probe:      none.
# Undo:       none. Whatever manages the process has to start it again, or a later step does.
# Traps:      it refuses process 1, Baton's own processes, and a process that is younger than the file.
# Tested:     on Linux.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: fault-kill
  description: Kills one process.
spec:
  params:
    pid_file: {type: string, pattern: "/.+", description: "A file whose first line is the process id."}
    signal: {type: string, default: KILL, enum: [KILL, TERM], description: "The signal."}
  idempotent: false
  fault: {kind: kill, pidFile: "${params.pid_file}", signal: "${params.signal}"}
  timeout: 20s
  estimate: 1s
