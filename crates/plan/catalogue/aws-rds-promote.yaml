# Promotes an Amazon RDS read replica to an independent database, and waits until it takes writes. The step checks the state
# first, and sends its request once.
#
# Idempotent: no. AWS refuses to promote a database that is not a replica.
# Probe:      the database is not a replica, and is not being changed. It never says no, because a request can be accepted long
#             before it shows. If the step is in doubt, check the database's events in AWS.
# Ready:      the database exists, and IAM's simulator allows the promotion. If the role lacks `iam:SimulatePrincipalPolicy`, or
#             the right depends on a condition, the step is checked in part.
# Undo:       none: the way back is a new replica.
# Traps:      the old primary keeps taking writes: isolate it first. Writes that it has not sent are lost.
#             A database that never was a replica counts as promoted. The restart takes minutes.
#             Exit 75: AWS refused the request, and nothing happened.
#             For an Aurora global database, use `aws-rds-failover`.
#             The agent needs `rds:Describe…`, and `rds:PromoteReadReplica` or `rds:PromoteReadReplicaDBCluster`.
# Tested:     clusters with aws 1.45 against moto 5.2. Other kinds, kills, late failures and rights with a stub of `aws`; not
#             with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: aws-rds-promote
  description: Promotes a read replica of Amazon RDS, once.
spec:
  params:
    region: {type: string, pattern: "[a-z0-9-]+", description: "The replica's AWS region."}
    kind: {type: string, enum: [instance, cluster], default: instance, description: "Whether the replica is an instance or a cluster."}
    database: {type: string, pattern: "[a-z][a-z0-9-]*", description: "The replica's identifier."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script |
      region=$1 kind=$2 database=$3 poll=$4
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      rds() { aws --region "$region" rds "$@" --output text; }
      # What it is and its status in one answer, so that they belong together.
      state() {
        case $kind in
          instance) rds describe-db-instances --db-instance-identifier "$database" --query "DBInstances[0].join(' ', [
            (ReadReplicaSourceDBInstanceIdentifier || ReadReplicaSourceDBClusterIdentifier) && 'replica' || 'promoted', DBInstanceStatus])" ;;
          cluster) rds describe-db-clusters --db-cluster-identifier "$database" --query "DBClusters[0].join(' ', [
            ReplicationSourceIdentifier && 'replica' || 'promoted', Status])" ;;
        esac
      }
      what() {
        found=$(state) || return 1
        case $found in *' modifying' | *' rebooting' | *' promoting' | 'replica backing-up') echo changing ;; *) echo "$${found%% *}" ;; esac
      }
      last_event() { rds describe-events --source-type "db-$kind" --source-identifier "$database" --duration 60 --query 'Events[-1].Message'; }
      request() {
        case $kind in
          instance) rds promote-read-replica --db-instance-identifier "$database" ;;
          cluster) rds promote-read-replica-db-cluster --db-cluster-identifier "$database" ;;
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
        case $(what) in promoted) exit 0 ;; *) exit 2 ;; esac
      fi
      asked='' left=60
      while :; do
        # What fails before the request changed nothing. After it only the state tells what happened.
        now=$(what) || [ -n "$asked" ] || exit 75
        case $now$asked in
          promoted*) break ;;
          replica) send ;;
          # The status may change a moment before the role does.
          changing?*) asked=begun left=6 ;;
          replica?*) left=$((left - 1)) ;;
        esac
        case $left$asked in
          0begun) end_in failure "AWS has ended the promotion, and $database is still a replica. Last event: $(last_event)" ;;
          0*) end_in doubt "AWS shows no promotion under way, and $database is still a replica. Last event: $(last_event)" ;;
        esac
        sleep "$poll"
      done
    - promote
    - ${params.region}
    - ${params.kind}
    - ${params.database}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.region}", "${params.kind}", "${params.database}", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - |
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
      - aws-rds-promote
      - ${params.region}
      - ${params.kind}
      - ${params.database}
  timeout: 1h
  estimate: 5m
