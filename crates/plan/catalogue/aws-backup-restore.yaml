# Starts a restore job of AWS Backup and waits for its end. The request carries BATON_REQUEST_ID as its idempotency token:
# an attempt that begins again, on whichever agent, is answered with the job that is there, and goes on waiting for it. AWS may
# forget a token after an hour. So a further attempt first looks for a job that is older, and restores the same with the same metadata.
#
# Idempotent: yes, by the token, and by what the older jobs restore.
# Probe:      none is needed: asking again is starting again.
# Ready:      AWS accepts the agent's credentials. The step is checked in part: AWS has no dry run for a restore, whose rights
#             also depend on the vault, the key and `role`.
# Undo:       none: what was restored is deleted by hand, or by a step that knows what it is.
# Traps:      an older job of the same recovery point with other metadata may be this run's or not: then the step fails and names it, and a
#             person decides (`run resolve`). The role needs `backup:ListRestoreJobs` and `backup:GetRestoreJobMetadata`. A job that was aborted or has failed stays so under its token; a new run has a new one. The metadata must name
#             everything that the type of resource wants: `aws backup get-recovery-point-restore-metadata` prints it.
# Tested:     against a stub that answers as the aws command does, by its documentation: no account is there.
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
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two questions."}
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
