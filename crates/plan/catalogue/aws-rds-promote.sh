region=$1 kind=$2 database=$3 poll=$4
. ./prelude.sh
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
  case $found in *' modifying' | *' rebooting' | *' promoting' | 'replica backing-up') echo changing ;; *) echo "${found%% *}" ;; esac
}
last_event() { rds describe-events --source-type "db-$kind" --source-identifier "$database" --duration 60 --query 'Events[-1].Message'; }
request() {
  case $kind in
    instance) rds promote-read-replica --db-instance-identifier "$database" ;;
    cluster) rds promote-read-replica-db-cluster --db-cluster-identifier "$database" ;;
  esac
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
    replica) send_to_rds ;;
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
