# A stub of `aws rds`.
. ./cloud.sh

start() { replace aws; hurry; }
absent() { echo database=no-such; }
params() {
  lines region=eu-west-1 database=shop
  [ "$kind" = replica ] || lines "kind=$kind" to=west
}
on_aws() {
  case "$*" in
    *'length(Events)'*) echo 0 ;;
    *describe-events*) echo the zone is full ;;
    *SecondaryAvailabilityZone*) echo west ;;
    *' describe-'*)
      advance
      case $kind/$phase/$fault in
        replica/pending/*) echo replica modifying ;;
        replica/done/*) echo promoted available ;;
        replica/*) echo replica available ;;
        global-*/pending/FailsLate) echo east cancelling ;;
        instance/pending/*) echo east rebooting ;;
        */pending/*) echo east failing-over ;;
        */done/*) echo west available ;;
        */elsewhere/*) echo north available ;;
        *) echo east available ;;
      esac ;;
    # Otherwise `aws` repeats the request by itself.
    *) [ "$AWS_MAX_ATTEMPTS" = 1 ]; request 'An error occurred (InvalidDBInstanceState): busy' ;;
  esac
}
