case $2 in
  instance) action=rds:PromoteReadReplica arn='DBInstances[0].DBInstanceArn' ;;
  cluster) action=rds:PromoteReadReplicaDBCluster arn='DBClusters[0].DBClusterArn' ;;
esac
resource=$(aws --region "$1" rds "describe-db-$2s" "--db-$2-identifier" "$3" --query "$arn" --output text)
caller=$(aws --region "$1" sts get-caller-identity --query Arn --output text)
caller=$(printf %s "$caller" | sed 's|:sts:\(.*\):assumed-role/\([^/]*\)/.*|:iam:\1:role/\2|')
# The simulator's no counts only if it rests on no condition and no policy of the organization.
case $(AWS_MAX_ATTEMPTS=1 timeout 10 aws --region "$1" iam simulate-principal-policy --policy-source-arn "$caller" \
  --action-names "$action" --resource-arns "$resource" --output text --query 'EvaluationResults[0].[EvalDecision,
  length([MissingContextValues, ResourceSpecificResults[].MissingContextValues][][]), OrganizationsDecisionDetail.AllowedByOrganizations]' |
  tr '\t' ' ') in
  allowed*) ;;
  *'Deny 0 True' | *'Deny 0 None') echo "$caller lacks $action on $resource" >&2; exit 1 ;;
  *) echo baton_checked=part >>"$BATON_OUTPUT" ;;
esac
