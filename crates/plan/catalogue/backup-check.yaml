# Verifies a backup, using the program that `backup-start` describes. For backups that are plain files, use `backup-verify`.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      the check is only as good as your program's `verify`. The best one restores the backup and queries it.
# Tested:     with snapshots of EBS against moto 5.2, and of LVM against a stub.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: backup-check
  description: Has a backup tool check one of its backups.
spec:
  params:
    program: {type: list, description: "The program of `backup-start`."}
    id: {type: string, pattern: ".+", description: "The backup's id."}
  idempotent: true
  command: [sh, -euc, 'id=$2; set -f; IFS=,; set -- $1; unset IFS; "$@" verify "$id"', backup-check, "${params.program}", "${params.id}"]
  timeout: 12h
  estimate: 5m
  # It changes nothing that would stay.
  undo: {noop: {}}
