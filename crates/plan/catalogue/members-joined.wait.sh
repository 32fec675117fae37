kind=$1 member=$2 count=$3 user=$4 password=${PASSWORD:-}
login=$(printf %s "$user:$password" | tr -d '\r\n' | sed 's/["\\]/\\&/g')
fetch() { printf 'user = "%s"\n' "$login" | curl -sSfg --max-time 10 --anyauth --config - --url "$member$1"; }
field() { printf %s "$said" | tr -d ' \n' | sed -n "s/.*\"$1\":\"\{0,1\}\([A-Za-z0-9_]*\).*/\1/p"; }
case $kind in
  hazelcast)
    said=$(fetch /hazelcast/health) || exit 2
    joined=$(field clusterSize) state=$(field clusterSafe) ;;
  infinispan)
    # Before Infinispan 15 the path had the container's name.
    said=$(fetch /rest/v2/container/health || fetch /rest/v2/cache-managers/default/health) || exit 2
    joined=$(field number_of_nodes) state=$(field health_status) ;;
  redis)
    [ -z "$password" ] || export REDISCLI_AUTH="$password"
    redis() { timeout 10 redis-cli -h "${member%:*}" -p "${member##*:}" cluster "$1"; }
    said=$(redis nodes) && state=$(redis info | tr -d '\r' | sed -n 's/^cluster_state://p') || exit 2
    # Flags, and whether they are connected.
    joined=$(printf '%s\n' "$said" | awk '$3 !~ /fail|handshake|noaddr/ && $8 == "connected"' | wc -l) ;;
esac
case $joined/$state in
  "$count"/true | "$count"/HEALTHY | "$count"/ok) ;;
  *) echo "$joined of $count members have joined; its state is $state" >&2; exit 1 ;;
esac
