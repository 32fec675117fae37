# Fails an Amazon RDS database over, and waits until it has moved: a Multi-AZ instance to its standby, an Aurora cluster to
# another instance, or an Aurora global database to another region. The step checks the state first, and sends its request once.
#
# Idempotent: no: a second failover of an instance brings it back to where it was.
# Probe:      the database is at `to`. It never says no, because a request can be accepted long before it shows. If the step is
#             in doubt, check the database's events in AWS.
# Ready:      the database exists, and IAM's simulator allows the failover. If the role lacks `iam:SimulatePrincipalPolicy`, or
#             the right depends on a condition, the step is checked in part.
# Undo:       none: another failover is the way back.
# Traps:      `global-failover` loses writes that were not replicated. `global-switchover` loses nothing, but needs both
#             regions.
#             AWS shows an instance's old zone for minutes. So the step first waits if the instance has failed over in the last
#             10 minutes, and is in doubt if the zone has not changed after 180 polls.
#             Exit 75: AWS refused the request, and nothing happened.
#             The agent needs `rds:Describe…` and the right for the failover, such as `rds:RebootDBInstance`.
# Tested:     clusters with aws 1.45 against moto 5.2. Other kinds, kills, late failures and rights with a stub of `aws`; not
#             with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: aws-rds-failover
  description: Fails an Amazon RDS instance, an Aurora cluster or an Aurora global database over, once.
spec:
  params:
    region: {type: string, pattern: "[a-z0-9-]+", description: "The AWS region. Of a global database, that of `to` for a failover and the one that it leaves for a switchover."}
    kind: {type: string, enum: [instance, cluster, global-failover, global-switchover], description: "What it is, and how a global database moves."}
    database: {type: string, pattern: "[a-z][a-z0-9-]*", description: "The identifier of the instance, cluster or global database."}
    to: {type: string, pattern: "[a-z][a-z0-9:-]*", description: "Where it is afterwards: an instance's availability zone; the instance that writes for a cluster; the ARN of the cluster that writes for a global database."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script |
      region=$1 kind=$2 database=$3 to=$4 poll=$5
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      rds() { aws --region "$region" rds "$@" --output text; }
      # Place and status in one answer, so that they belong together.
      state() {
        case $kind in
          instance) rds describe-db-instances --db-instance-identifier "$database" \
            --query "DBInstances[0].join(' ', [AvailabilityZone, DBInstanceStatus])" ;;
          cluster) rds describe-db-clusters --db-cluster-identifier "$database" \
            --query "DBClusters[0].join(' ', [DBClusterMembers[?IsClusterWriter].DBInstanceIdentifier | [0] || '-', Status])" ;;
          global-*) rds describe-global-clusters --global-cluster-identifier "$database" \
            --query "GlobalClusters[0].join(' ', [GlobalClusterMembers[?IsWriter].DBClusterArn | [0] || '-', FailoverState.Status || Status])" ;;
        esac
      }
      where() {
        found=$(state) || return 1
        case $found in
          *' rebooting' | *'ing-over' | *' pending') echo moving ;;
          *' cancelling') echo cancelling ;;
          "$to "*) echo there ;;
          *) echo elsewhere ;;
        esac
      }
      # An instance can only go to its standby, and right after a failover AWS may still show the zone before it.
      settled() {
        [ "$kind" = instance ] || return 0
        standby=$(rds describe-db-instances --db-instance-identifier "$database" --query 'DBInstances[0].SecondaryAvailabilityZone') || exit 75
        [ "$standby" = "$to" ] || { echo "the standby of $database is in $standby, not in $to" >&2; exit 75; }
        recent=$(rds describe-events --source-type db-instance --source-identifier "$database" --event-categories failover \
          --duration 10 --query 'length(Events)') || exit 75
        [ "$recent" = 0 ] || { echo "it was failed over in the last 10 minutes: waiting until AWS shows where it is"; return 1; }
      }
      last_event() {
        case $kind in global-*) kind=cluster database=$${to##*:} ;; esac
        rds describe-events --source-type "db-$kind" --source-identifier "$database" --duration 60 --query 'Events[-1].Message'
      }
      request() {
        case $kind in
          instance) rds reboot-db-instance --db-instance-identifier "$database" --force-failover ;;
          cluster) rds failover-db-cluster --db-cluster-identifier "$database" --target-db-instance-identifier "$to" ;;
          global-failover) rds failover-global-cluster --global-cluster-identifier "$database" --target-db-cluster-identifier "$to" \
            --allow-data-loss ;;
          global-switchover) rds switchover-global-cluster --global-cluster-identifier "$database" --target-db-cluster-identifier "$to" ;;
        esac
      }
      send() {
        asked=yes
        said=$(export AWS_MAX_ATTEMPTS=1; request 2>&1) || {
          echo "$said" >&2
          case $said in
            *'(Internal'* | *'(ServiceUnavailable'* | *'(5'*) ;;
            *'An error occurred ('*) exit 75 ;;
          esac
        }
      }
      if [ "$0" = probe ]; then
        case $(where) in there) exit 0 ;; *) exit 2 ;; esac
      fi
      asked='' left=60
      # An instance shows its old zone for minutes after its failover.
      [ "$kind" != instance ] || left=180
      while :; do
        # What fails before the request changed nothing. After it only the state tells what happened.
        now=$(where) || [ -n "$asked" ] || exit 75
        case $now$asked in
          there*) break ;;
          elsewhere) ! settled || send ;;
          # The status may change a moment before the writer does.
          moving?*) [ "$kind" = instance ] || asked=begun left=6 ;;
          cancelling?*) asked=begun left=1 ;;
          elsewhere?*) left=$((left - 1)) ;;
        esac
        case $left$asked in
          0begun) end_in failure "AWS has ended the failover, and $database is not at $to but at $(state). Last event: $(last_event)" ;;
          0*) end_in doubt "AWS shows no failover under way, and $database is not at $to. Last event: $(last_event)" ;;
        esac
        sleep "$poll"
      done
    - failover
    - ${params.region}
    - ${params.kind}
    - ${params.database}
    - ${params.to}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.region}", "${params.kind}", "${params.database}", "${params.to}", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - |
        case $2 in
          instance) action=rds:RebootDBInstance type=db-instance arn='DBInstances[0].DBInstanceArn' ;;
          cluster) action=rds:FailoverDBCluster type=db-cluster arn='DBClusters[0].DBClusterArn' ;;
          global-failover) action=rds:FailoverGlobalCluster type=global-cluster arn='GlobalClusters[0].GlobalClusterArn' ;;
          global-switchover) action=rds:SwitchoverGlobalCluster type=global-cluster arn='GlobalClusters[0].GlobalClusterArn' ;;
        esac
        resource=$(aws --region "$1" rds "describe-$${type}s" "--$type-identifier" "$3" --query "$arn" --output text)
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
      - aws-rds-failover
      - ${params.region}
      - ${params.kind}
      - ${params.database}
  timeout: 1h
  estimate: 2m
