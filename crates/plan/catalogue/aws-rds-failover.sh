region=$1 kind=$2 database=$3 to=$4 poll=$5
. ./prelude.sh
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
  case $kind in global-*) kind=cluster database=${to##*:} ;; esac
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
    elsewhere) ! settled || send_to_rds ;;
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
