# Starts a backup with any tool, and outputs its id. `backup-wait` waits until it has finished, and `backup-check` verifies it.
# You supply a small program that calls the tool:
#
#     PROGRAM start NAME     starts a backup that can be found by NAME, and prints its id
#     PROGRAM find NAME      prints the id of that backup, or nothing if there is none
#     PROGRAM state ID       prints `running`, `done` or `failed`, and optional details, such as `running 40%`
#     PROGRAM verify ID      exits with 0 if the backup is intact
#     PROGRAM delete ID      deletes it, and also succeeds if it is gone already
#
# Idempotent: yes: every attempt looks for the backup before it starts one. It is repeated only once the earlier attempt cannot
#             act (`strict: true`).
# Probe:      none is needed: the next attempt finds the backup.
# Undo:       deletes the backup.
# Traps:      if the tool lists a new backup only after a delay, `start` must wait until `find` finds it.
#             NAME is the same for all attempts of a step. It consists of letters, digits, `-`, `_` and `.`.
# Tested:     with snapshots of EBS against moto 5.2, and of LVM against a stub.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: backup-start
  description: Starts a backup with any tool, and finds it again after a lost answer.
spec:
  params:
    program: {type: list, description: "The program with its first arguments, none of which has a comma."}
  outputs:
    id: The backup's id.
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - !include backup-start.sh
    - backup-start
    - ${params.program}
  retry: {attempts: 3, backoff: 2s, maxBackoff: 30s}
  timeout: 10m
  estimate: 10s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include backup-start.undo.sh
      - backup-start
      - ${params.program}
      - ${steps.backup-start.outputs.id:-}
    retry: {attempts: 3, backoff: 2s, maxBackoff: 30s}
    timeout: 10m
