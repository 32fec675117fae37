# A stub of `az rest`. As in the examples of Azure's API specification, the id ends with `None` if there is no job.
. ./cloud.sh

start() { replace az; hurry; }
absent() { if [ "$kind" = plan ]; then echo plan=/vault/replicationRecoveryPlans/no-such; else echo item=/items/no-such; fi; }
params() {
  case $kind in
    item) lines item=/items/shop ;;
    test) lines item=/items/shop network=/networks/test ;;
    plan) lines plan=/vault/replicationRecoveryPlans/shop providers=A2A,InMageRcm ;;
  esac
}
on_az() {
  case "$kind $*" in
    item*post*/unplannedFailover\?* | test*post*/testFailover\?* | \
      plan*post*/unplannedFailover\?*'[{"instanceType": "A2A"},{"instanceType": "InMageRcm"}]'*)
      request 'ERROR: Conflict({"message": "busy"})' ;;
    */jobs/7\?*) echo the zone is full ;;
    *"RecoveryPlanName%20eq%20'shop'"*)
      case $phase in done) lines Recovery Recovery ;; elsewhere) lines Recovery Primary ;; *) lines Primary Primary ;; esac ;;
    *)
      advance
      # An earlier failover has failed.
      case $kind/$phase in
        item/pending) echo Primary Protected UnplannedFailover /jobs/7 ;;
        item/done) echo Recovery UnplannedFailoverCommitPending None /jobs/None ;;
        item/*) echo Primary UnplannedFailoverFailed None /jobs/None ;;
        test/pending) echo Initiated TestFailover /jobs/7 ;;
        test/done) echo WaitingForCompletion TestFailover /jobs/7 ;;
        test/*) echo Failed None /jobs/None ;;
        plan/idle | plan/hidden) echo /jobs/6 Failed ;;
        plan/pending) echo /jobs/7 InProgress ;;
        plan/done) echo /jobs/7 Succeeded ;;
        plan/*) echo /jobs/7 Failed ;;
      esac ;;
  esac
}
