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
    - |
      for value in "$2" "$4"; do case $value in *[\;\\]*) echo "$value has a character that is special to RMAN" >&2; exit 75 ;; esac; done
      said=$({
        echo "RUN {"
        channel=0
        while [ "$channel" -lt "$3" ]; do
          channel=$((channel + 1))
          echo "  ALLOCATE CHANNEL c$channel DEVICE TYPE $4;"
        done
        [ -z "$2" ] || echo "  SET UNTIL $2;"
        echo "  RESTORE DATABASE;"
        echo "  RECOVER DATABASE;"
        echo "}"
      } | rman target "$1")
      status=$?
      printf '%s\n' "$said"
      [ "$status" = 0 ] || { printf '%s\n' "$said" | grep '^RMAN-' | tail -n 1 >&2; exit 1; }
      # RMAN that reads a script from a pipe ends with 0 after some errors, such as one in the script. Each has this heading.
      ! printf '%s\n' "$said" | grep -q -e '^RMAN-03' -e '^RMAN-00569' || { printf '%s\n' "$said" | grep '^RMAN-' | tail -n 1 >&2; exit 1; }
    - rman-restore
    - ${params.target}
    - ${params.until}
    - ${params.channels}
    - ${params.device}
  ready:
    command:
      - sh
      - -euc
      - |
        command -v rman >/dev/null || { echo "rman is not installed" >&2; exit 1; }
        echo baton_checked=part >>"$BATON_OUTPUT"
      - rman-restore
  timeout: 24h
  estimate: 1h
