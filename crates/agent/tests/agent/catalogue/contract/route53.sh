# A stub of `aws route53`. It lists the new records before its name servers have them.
. ./cloud.sh

start() { replace aws; hurry; }
absent() { echo zone=no-such; }
params() { lines zone=Z name=shop.test type=CNAME from=east to=west; }
on_aws() {
  case $phase in idle) value=east ;; elsewhere) value=north ;; *) value=west ;; esac
  case "$*" in
    *list-resource*"[\"$value\"]"*) echo '"DELETE"' ;;
    *change-resource*) request 'An error occurred (PriorRequestNotComplete): busy' ;;
    *get-change*) finish; if [ "$phase" = done ]; then echo INSYNC; else echo PENDING; fi ;;
  esac
}
