command -v redis-cli >/dev/null || { echo "redis-cli is not installed"; exit 1; }
at() { place=$1; shift; timeout 5 redis-cli -h "${place%:*}" -p "${place##*:}" "$@" 2>/dev/null; }
master=$(
  unset REDISCLI_AUTH
  for one in $(printf %s "$1" | tr , ' '); do at "$one" sentinel get-master-addr-by-name "$2" && break; done | paste -sd:
)
case $master in *:[0-9]*) ;; *) echo "no Sentinel knows the master $2"; exit 1 ;; esac
[ "$master" = "$3" ] || at "$3" info replication | grep -q ^master_link_status:up || { echo "$3 does not follow $master"; exit 1; }
for command in 'client pause 1 write' 'client unpause' 'client kill type normal' 'replicaof no one'; do
  case $(at "$master" acl dryrun default $command) in
    OK) ;;
    NOPERM* | ERR* | '') echo baton_checked=part >>"$BATON_OUTPUT" ;;
    *) echo "$master does not allow: $command"; exit 1 ;;
  esac
done
