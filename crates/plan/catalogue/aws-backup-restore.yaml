# Starts a restore job of AWS Backup, and waits until it has finished.
#
# Idempotent: yes. Every attempt sends the same token, so AWS returns the existing job. AWS may forget the token after an hour,
#             so a later attempt first looks for an older job with the same recovery point and metadata.
# Probe:      none is needed: the next attempt finds the job.
# Ready:      the agent may list restore jobs. If it may also read the vaults, and there are at most five, one of them has the
#             recovery point. The step is checked in part: AWS has no dry run for a restore.
# Undo:       none. Delete the restored resource yourself.
# Traps:      if an older job restores the same recovery point with other metadata, the step fails and names it. Check whether
#             that job belongs to this run.
#             A failed or aborted job keeps its token. Start a new run to get a new job.
#             `aws backup get-recovery-point-restore-metadata` prints the metadata that the resource needs.
#             The agent also needs `backup:ListRestoreJobs` and `backup:GetRestoreJobMetadata`.
# Tested:     with a stub of `aws` that follows the documentation; not with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: aws-backup-restore
  description: Restores a recovery point of AWS Backup, and finds its job again after a takeover.
spec:
  params:
    region: {type: string, pattern: "[a-z0-9-]+", description: "The AWS region."}
    recovery-point: {type: string, pattern: "arn:.+", description: "The recovery point's ARN."}
    role: {type: string, pattern: "arn:.+", description: "The role's ARN that restores."}
    metadata: {type: string, description: "The metadata as JSON."}
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two polls."}
  outputs:
    job: The restore job's id.
    resource: The ARN of what was restored.
  idempotent: true
  command:
    - sh
    - -euc
    - !include aws-backup-restore.sh
    - aws-backup-restore
    - ${params.region}
    - ${params.recovery-point}
    - ${params.role}
    - ${params.metadata}
    - ${params.poll}
  ready:
    command:
      - sh
      - -euc
      - !include aws-backup-restore.ready.sh
      - aws-backup-restore
      - ${params.region}
      - ${params.recovery-point}
  timeout: 24h
  estimate: 30m
