# Stubs of `gcloud sql`, and of the `curl` that sends the request.
. ./cloud.sh
case $kind in
  zone) path=failover operation=FAILOVER ;;
  promote) path=promoteReplica operation=PROMOTE_REPLICA ;;
  failover) path='promoteReplica?failover=true' operation=PROMOTE_REPLICA ;;
  switchover) path=switchover operation=SWITCHOVER ;;
esac

start() { replace gcloud; replace curl; hurry; }
absent() { echo instance=no-such; }
params() {
  lines project=shop instance=orders
  if [ "$kind" = zone ]; then echo to=west; else echo "kind=$kind"; fi
}
on_gcloud() {
  case "$*/$phase" in
    *'operations list'*)
      advance
      case $phase in
        pending) echo "$operation,RUNNING,7," ;;
        failed) echo "$operation,DONE,7,the zone is full" ;;
        done | elsewhere) echo "$operation,DONE,7," ;;
      esac
      lines BACKUP_VOLUME,RUNNING,6, "$operation,DONE,5,an earlier error" ;;
    *gceZone*/done) echo west ;;
    *gceZone*/elsewhere) echo north ;;
    *gceZone*) echo east ;;
    *instanceType*/done) echo CLOUD_SQL_INSTANCE ;;
    *instanceType*) echo READ_REPLICA_INSTANCE ;;
    *settingsVersion*) echo west,3 ;;
    *print-access-token*) echo hush ;;
  esac
}
on_curl() {
  grep -q 'Bearer hush'
  case "$*" in *"/instances/orders/$path") request 'busy HTTP 409'; echo '{} HTTP 200' ;; esac
}
