aws route53 list-resource-record-sets --hosted-zone-id "$1" --max-items 1 >/dev/null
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
