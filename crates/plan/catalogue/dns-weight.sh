for value; do case $value in *[!A-Za-z0-9_.:,*\ -]*) echo "$value has a character that is special to nsupdate" >&2; exit 75 ;; esac; done
server=$1 zone=$2 name=${3%.}. from=$4 to=$5 ttl=$6 key=$7 algorithm=$8 port=53
case $server in *:*) port=${server##*:} server=${server%:*} ;; esac
. ./prelude.sh
records() { printf '%s\n' "$1" | tr , '\n' | sed 's/^ *//; s/\.*$/./'; }
order() {
  echo "server $server $port"
  echo "key $algorithm:$key $TSIG_KEY"
  echo "zone $zone"
  records "$from" | sed "s/^/prereq yxrrset $name IN SRV /"
  echo "update delete $name IN SRV"
  records "$to" | sed "s/^/update add $name $ttl IN SRV /"
  echo send
}
status=0
said=$(order | nsupdate -v -t 10 2>&1) || status=$?
[ -z "$said" ] || printf '%s\n' "$said" >&2
case $said in
  # The records may be as wanted already: the probe tells.
  *NXRRSET*) exit 1 ;;
  *SERVFAIL*) ;;
  *"update failed: "*) exit 75 ;;
esac
[ "$status" = 0 ] || end_in doubt "$1 gave no clear answer to the update"
