# Restores and recovers an Oracle database with RMAN, from a mounted instance.
#
# Idempotent: yes: RMAN skips files that are restored already, and continues the recovery. It is repeated only once the earlier
#             attempt cannot act (`strict: true`).
# Probe:      none is needed: a second run is quick.
# Ready:      rman is installed. The step is checked in part: the instance may start only during the run.
# Undo:       none: the old files are overwritten.
# Traps:      every error of RMAN is exit 1. The last line of the step's log has the reason.
#             Use no more `channels` than you have tape drives.
#             The step does not run `OPEN RESETLOGS`, which cannot be undone. Add a step for that.
# Tested:     with a stub of `rman` that follows the documentation; not with Oracle.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: rman-restore
  description: Restores and recovers an Oracle database with RMAN.
spec:
  params:
    target: {type: string, default: "/", description: "The connection to the target; `/` is the instance of the agent's environment."}
    until: {type: string, default: "", description: "Until when, such as `TIME \"TO_DATE('2026-11-21 10:00','YYYY-MM-DD HH24:MI')\"`."}
    channels: {type: integer, min: 0, max: 255, default: "0", description: "How many channels read backups at the same time; 0 means those that are configured."}
    device: {type: string, pattern: "[^;]+", default: DISK, description: "The channels' device type and options, such as `SBT PARMS 'SBT_LIBRARY=/opt/tape/libobk.so'`."}
  idempotent: true
  strict: true
  command:
    - sh
    - -uc
    - !include rman-restore.sh
    - rman-restore
    - ${params.target}
    - ${params.until}
    - ${params.channels}
    - ${params.device}
  ready:
    command:
      - sh
      - -euc
      - !include rman-restore.ready.sh
      - rman-restore
  timeout: 24h
  estimate: 1h
