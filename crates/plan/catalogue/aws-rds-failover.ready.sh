case $2 in
  instance) action=rds:RebootDBInstance type=db-instance arn='DBInstances[0].DBInstanceArn' ;;
  cluster) action=rds:FailoverDBCluster type=db-cluster arn='DBClusters[0].DBClusterArn' ;;
  global-failover) action=rds:FailoverGlobalCluster type=global-cluster arn='GlobalClusters[0].GlobalClusterArn' ;;
  global-switchover) action=rds:SwitchoverGlobalCluster type=global-cluster arn='GlobalClusters[0].GlobalClusterArn' ;;
esac
resource=$(aws --region "$1" rds "describe-${type}s" "--$type-identifier" "$3" --query "$arn" --output text)
case $2 in
  instance) query='DBInstances[0].[AvailabilityZone, SecondaryAvailabilityZone]' ;;
  cluster) query='DBClusters[0].DBClusterMembers[].DBInstanceIdentifier' ;;
  global-*) query='GlobalClusters[0].GlobalClusterMembers[].DBClusterArn' ;;
esac
places=$(aws --region "$1" rds "describe-${type}s" "--$type-identifier" "$3" --query "$query" --output text)
printf '%s\n' "$places" | tr '\t' '\n' | grep -qxF -- "$4" || { echo "$3 has no standby at $4" >&2; exit 1; }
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
