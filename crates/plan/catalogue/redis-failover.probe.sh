sentinels=$(printf %s "$1" | tr , ' ') name=$2 to=$3 told=''
. ./prelude.sh
sentinel() (unset REDISCLI_AUTH; redis_at "$one" sentinel "$1" "$name")
doubt() { echo "$1" >&2; echo "baton_doubt=$1" >>"$BATON_OUTPUT"; exit 2; }
# Exits with the answer, or sets `pending`.
look() {
  for one in $sentinels; do
    said=$(sentinel master | paste -sd' ')
    case " $said " in
      *failover_in_progress*) pending="Sentinel $one is still failing over"; return ;;
      *" ip ${to%:*} port ${to##*:} "*)
        for old in $(sentinel replicas | paste - - | awk '$1 == "name" { print $2 }'); do
          pending="$to is the master, but so is $old: send it REPLICAOF ${to%:*} ${to##*:}, and then CLIENT UNPAUSE"
          [ "$(redis_at "$old" role | head -n1)" != master ] || return
        done
        exit 0 ;;
      *" config-epoch 0 "*) ;;
      *" role-reported-time "*)
        age=${said#* role-reported-time }
        [ "${age%% *}" -gt 3600000 ] || doubt "$to is not the master, but Sentinel $one may have failed over in the last hour" ;;
      *) doubt "Sentinel $one does not answer, or does not know $name" ;;
    esac
  done
  exit 1
}
# Sentinel demotes the old master once its pause of a minute has ended.
for _ in $(seq 90); do
  look
  [ "$pending" = "$told" ] || echo "$pending"
  told=$pending
  sleep 1
done
doubt "$pending"
