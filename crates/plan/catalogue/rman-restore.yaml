# Restores and recovers an Oracle database with RMAN, from a mounted instance.
#
# Idempotent: yes: RMAN leaves alone the files that are right already (restore optimization), and recovers from where it
#             stands. Strict: two RMANs on one database hinder each other.
# Probe:      none: a second run costs little where the first one came through.
# Ready:      rman is installed. The step is checked in part: the instance may start only during the run.
# Undo:       none: the database was lost already.
# Traps:      RMAN ends with 1 for everything; the reason is the last `RMAN-` line, which is the step's last line of output.
#             Without `channels` RMAN takes those that are configured for the database; more than there are tape drives wait for each other.
#             `open resetlogs` is another step: it makes an incarnation and cannot be taken back.
# Tested:     against a stub that answers as rman does, by its documentation: Oracle is not free.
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
