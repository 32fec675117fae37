case $2 in *\'*) echo "$2 has a character that is special to aws" >&2; exit 75 ;; esac
sorted() { tr -d ' \t\n{}' | tr ',' '\n' | sort; }
older() {
  aws --region "$1" backup list-restore-jobs --by-created-after "$(date -u -d '30 hours ago' +%FT%TZ)" \
    --by-created-before "$(date -u -d '50 minutes ago' +%FT%TZ)" --output text \
    --query "RestoreJobs[?RecoveryPointArn=='$2' && Status!='FAILED' && Status!='ABORTED'].RestoreJobId"
}
job='' other=''
if [ "${BATON_ATTEMPT:-1}" -gt 1 ]; then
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
