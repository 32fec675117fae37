# Stubs of the tools that the tests cannot run.
start() { for program in aws snapshot chef-client knife ipmitool rabbitmqctl rabbitmq-upgrade rman systemctl; do replace "$program"; done; }
hold() { touch hold; }
finish() { rm hold; }
accept() { echo >>effects; }
shows_effect() { [ -s effects ] && [ ! -e hold ]; }
state() { if shows_effect; then echo "$2"; else echo "$1"; fi; }
fail() { echo "$2" >&2; exit "$1"; }

case $template in
  aws-backup-restore)
    params() { lines region=west recovery-point=arn:shop role=arn:role 'metadata={}'; }
    absent() { echo recovery-point=arn:no-such; }
    on_aws() {
      case "$*" in
        *no-such*) fail 254 'An error occurred (ResourceNotFoundException)' ;;
        *--by-shared*) echo 0 ;;
        *list-backup-vaults*) echo Default ;;
        *start-restore-job*) accept; echo job-1 ;;
        *'--query Status '*) state RUNNING COMPLETED ;;
      esac
    } ;;
  aws-machines-off)
    params() { lines region=west tag=site=east; }
    absent() { echo tag=site=no-such; }
    on_aws() { case "$*" in *no-such* | *--dry-run*) ;; *stop-instances*) accept ;; *State.Name*) state stopping stopped ;; *) echo i-1 ;; esac; } ;;
  backup-start)
    params() { echo program=snapshot,shop; }
    absent() { echo program=snapshot,no-such; }
    on_snapshot() { case $1/$2 in no-such/start) fail 1 'no such volume' ;; */start) accept; echo 1 ;; */state) state running 'done' ;; esac; } ;;
  chef-converge)
    params() { echo run-list=shop; }
    absent() { echo environment=no-such; }
    on_knife() { case "$*" in *no-such*) fail 100 'Response: Cannot load environment no-such' ;; esac; }
    on_chef() { case "$*" in *no-such*) fail 1 '404 "Not Found"' ;; --once*) accept ;; esac; } ;;
  ipmi-machines-off)
    params() { lines controllers=one user=admin; }
    absent() { echo controllers=no-such; }
    on_ipmitool() { case "$*" in *no-such*) fail 1 'no session' ;; *off) accept ;; *) echo "Chassis Power is $(state on off)" ;; esac; } ;;
  rabbitmq-*)
    params() { echo node=rabbit@one; }
    absent() { echo node=rabbit@no-such; }
    on_rabbitmq() { on_rabbitmqctl "$@"; }
    on_rabbitmqctl() {
      case "$*" in
        *no-such*) fail 69 'the node does not answer' ;;
        *status*) echo '{"vm_memory_high_watermark_setting":{"relative":0.4}}' ;;
        *eval*) echo '{ok,0.4}' ;;
        *'watermark 0' | *drain | *revive) accept ;;
      esac
    } ;;
  rman-restore)
    params() { echo target=/; }
    absent() { echo target=/@no-such; }
    on_rman() { [ "$2" = / ] || fail 1 RMAN-04005; grep 'RECOVER DATABASE' && accept; } ;;
  systemd-restart)
    params() { echo unit=shop; }
    absent() { echo unit=no-such; }
    on_systemctl() {
      case "$*" in
        show*no-such) echo not-found ;;
        restart*no-such) fail 5 'not found' ;;
        show*) echo loaded ;;
        restart*) accept ;;
        *) shows_effect || exit 3 ;;
      esac
    } ;;
esac
