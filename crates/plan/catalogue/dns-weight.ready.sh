for value; do case $value in *[!A-Za-z0-9_.:,*\ -]*) echo "$value has a character that is special to nsupdate" >&2; exit 75 ;; esac; done
server=$1 port=53
case $server in *:*) port=${server##*:} server=${server%:*} ;; esac
said=$(printf '%s\n' "server $server $port" "key $5:$4 $TSIG_KEY" "zone $2" "prereq yxrrset ${3%.}. IN SRV" \
  "update delete ${3%.}. IN SRV 0 0 0 baton.invalid." send | nsupdate -v -t 10 2>&1) && exit
case $said in
  *NXRRSET*) echo "$3 has no SRV records at $1" >&2 ;;
  *) echo "$1 does not let the key $4 change $3:" $said >&2 ;;
esac
exit 1
