for value; do case $value in *[!A-Za-z0-9_.:,=/-]*) echo "$value has a character that is special to aws" >&2; exit 75 ;; esac; done
name=${2%.}.
# One word for each value, or SET=WEIGHT.
found=$(aws route53 list-resource-record-sets --hosted-zone-id "$1" --start-record-name "$name" --start-record-type "$3" \
  --max-items 100 --output json --query "ResourceRecordSets[?Name=='$name' && Type=='$3'].[
  SetIdentifier && join('=', [SetIdentifier, to_string(Weight)]) || ResourceRecords[].Value][][]")
sorted() { printf '%s\n' "$1" | tr -d '[]" ' | tr , '\n' | grep . | LC_ALL=C sort | paste -sd, -; }
found=$(sorted "$found")
differs() { echo "$name has ${found:-no such record}, not $1" >&2; exit 1; }
case $4 in
  *=*)
    for one in $(printf %s "$4" | tr , ' '); do
      # An earlier step may set these weights.
      case ,$found, in *",$one,"*) ;; *",${one%=*}="*) echo baton_checked=part >>"$BATON_OUTPUT" ;; *) differs "$4" ;; esac
    done ;;
  *) [ "$found" = "$(sorted "$4")" ] || [ "$found" = "$(sorted "$5")" ] || differs "$4" ;;
esac
caller=$(aws sts get-caller-identity --query Arn --output text)
caller=$(printf %s "$caller" | sed 's|:sts:\(.*\):assumed-role/\([^/]*\)/.*|:iam:\1:role/\2|')
action=route53:ChangeResourceRecordSets resource=${caller%%:iam:*}:route53:::hostedzone/$1
# The simulator's no counts only if it rests on no condition and no policy of the organization.
case $(AWS_MAX_ATTEMPTS=1 timeout 10 aws iam simulate-principal-policy --policy-source-arn "$caller" \
  --action-names "$action" --resource-arns "$resource" --output text --query 'EvaluationResults[0].[EvalDecision,
  length([MissingContextValues, ResourceSpecificResults[].MissingContextValues][][]), OrganizationsDecisionDetail.AllowedByOrganizations]' |
  tr '\t' ' ') in
  allowed*) ;;
  *'Deny 0 True' | *'Deny 0 None') echo "$caller lacks $action on $resource" >&2; exit 1 ;;
  *) echo baton_checked=part >>"$BATON_OUTPUT" ;;
esac
