# Waits until a file system (NFS, Ceph, a volume) is mounted on the agent's host, answers, and takes writes: a small file is written, synced
# and deleted again.
#
# Idempotent: yes: the file is the same each time, `.baton-HOST`.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      a dead file server blocks every access, so each try is ended after 20 seconds. Only this agent's host is checked.
# Tested:     with tmpfs and ext4; not with NFS or Ceph.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: filesystem-writable
  description: Waits until a file system is mounted, answers and takes writes.
spec:
  params:
    mount: {type: string, pattern: "/.*", description: "Where it is mounted."}
    folder: {type: string, default: ".", description: "The folder in it that the agent may write to."}
  wait:
    until:
      command:
        - timeout
        - --signal=KILL
        - "20"
        - sh
        - -euc
        - !include filesystem-writable.wait.sh
        - filesystem-writable
        - ${params.mount}
        - ${params.folder}
    every: 2s
  timeout: 5m
  estimate: 1s
