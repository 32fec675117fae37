# Starts a restore job of AWS Backup, and waits until it has finished.
#
# Idempotent: yes. Every attempt sends the same token, so AWS returns the existing job. AWS may forget the token after an hour,
#             so a later attempt first looks for an older job with the same recovery point and metadata.
# Probe:      none is needed: the next attempt finds the job.
# Ready:      AWS accepts the agent's credentials. The step is checked in part: AWS has no dry run for a restore, whose rights
#             also depend on the vault, the key and `role`.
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
    - |
      for value in "$2"; do case $value in *\'*) echo "$value has a character that is special to aws" >&2; exit 75 ;; esac; done
      sorted() { tr -d ' \t\n{}' | tr ',' '\n' | sort; }
      older() {
        aws --region "$1" backup list-restore-jobs --by-created-after "$(date -u -d '30 hours ago' +%FT%TZ)" \
          --by-created-before "$(date -u -d '50 minutes ago' +%FT%TZ)" --output text \
          --query "RestoreJobs[?RecoveryPointArn=='$2' && Status!='FAILED' && Status!='ABORTED'].RestoreJobId"
      }
      job='' other=''
      if [ "$${BATON_ATTEMPT:-1}" -gt 1 ]; then
        found=$(older "$1" "$2")
        for one in $found; do
          [ "$one" != None ] || continue
          metadata=$(aws --region "$1" backup get-restore-job-metadata --restore-job-id "$one" --query Metadata --output json)
          if [ "$(printf %s "$metadata" | sorted)" = "$(printf %s "$4" | sorted)" ]; then job=$one; else other=$one; fi
        done
        [ -n "$job" ] || [ -z "$other" ] || {
          echo "the restore job $other of this recovery point may be an earlier attempt's: nothing else was started" >&2; exit 1; }
      fi
      [ -n "$job" ] || job=$(aws --region "$1" backup start-restore-job --recovery-point-arn "$2" --iam-role-arn "$3" --metadata "$4" \
        --idempotency-token "$BATON_REQUEST_ID" --query RestoreJobId --output text)
      echo "job=$job" >>"$BATON_OUTPUT"
      while :; do
        # A question that gets no answer is asked again; the job goes on meanwhile.
        status=$(aws --region "$1" backup describe-restore-job --restore-job-id "$job" --query Status --output text) || status=
        case $status in
          COMPLETED) break ;;
          ABORTED | FAILED)
            aws --region "$1" backup describe-restore-job --restore-job-id "$job" --query StatusMessage --output text >&2
            exit 1 ;;
        esac
        sleep "$5"
      done
      resource=$(aws --region "$1" backup describe-restore-job --restore-job-id "$job" --query CreatedResourceArn --output text)
      echo "resource=$resource" >>"$BATON_OUTPUT"
    - aws-backup-restore
    - ${params.region}
    - ${params.recovery-point}
    - ${params.role}
    - ${params.metadata}
    - ${params.poll}
  ready:
    command: [aws, --region, "${params.region}", sts, get-caller-identity]
  timeout: 24h
  estimate: 30m
