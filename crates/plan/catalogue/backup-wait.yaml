# Waits until a backup from `backup-start` has finished. The step's log shows the progress.
#
#     - {name: backup, region: "${params.to}", uses: backup-start, with: {program: /usr/local/bin/snapshot}}
#     - name: saved
#       needs: [backup]
#       region: ${params.to}
#       uses: backup-wait
#       with: {program: /usr/local/bin/snapshot, id: "${steps.backup.outputs.id}"}
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed. The undo of `backup-start` deletes the backup.
# Traps:      exit 3: the backup has failed. `baton run retry RUN backup --from-start` makes another one.
#             If the tool does not answer, the step keeps asking until its timeout.
# Tested:     with snapshots of EBS against moto 5.2, and of LVM against a stub.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: backup-wait
  description: Waits for the end of a backup, whatever tool makes it.
spec:
  params:
    program: {type: list, description: "The program of `backup-start`."}
    id: {type: string, pattern: ".+", description: "The backup's id."}
    poll: {type: integer, min: 0, max: 600, default: "10", description: "Seconds between two polls."}
  outputs:
    waited_s: How long it took from here on, in seconds.
  idempotent: true
  command:
    - sh
    - -uc
    - !include backup-wait.sh
    - backup-wait
    - ${params.program}
    - ${params.id}
    - ${params.poll}
  timeout: 12h
  estimate: 10m
  # It changes nothing that would stay.
  undo: {noop: {}}
