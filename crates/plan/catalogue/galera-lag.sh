host=$1 port=$2 user=$3 tls=$4 members=$5
set -- --protocol=tcp -h "$host" -P "$port" -u "$user"
case $(mysql --version) in *MariaDB*) verify=--ssl-verify-server-cert ;; *) verify=--ssl-mode=VERIFY_IDENTITY ;; esac
[ -z "$tls" ] || set -- "$@" --ssl-ca="$tls" "$verify"
status=$(mysql "$@" --connect-timeout=5 -NBe "SHOW GLOBAL STATUS LIKE 'wsrep_%'")
value() { printf '%s\n' "$status" | awk -F '\t' -v name="wsrep_$1" '$1 == name { print $2 }'; }
. ./prelude.sh
report() { output confirmed=false sync=false behind_ms=unknown "problem=$1" "next=$2"; exit 0; }
[ -n "$(value local_state_comment)" ] || { echo "$host is not a Galera node" >&2; exit 1; }
position=$(value last_committed) lineage=$(value local_state_uuid)
# A node that was bootstrapped alone keeps the lineage, but numbers other writes than the home.
if [ "$(value cluster_status)" != Primary ] || [ "$(value cluster_size)" -ge "$members" ]; then
  case $position in '' | *[!0-9]* | ????????????????????) ;; *) output "position=$position" "lineage=$lineage" ;; esac
fi
[ "$(value cluster_status)" = Primary ] || report "the node is not in the primary component" \
  "reconnect it; only if the other nodes are off, run: mysql $* -e \"SET GLOBAL wsrep_provider_options='pc.bootstrap=YES'\""
[ "$(value cluster_size)" -ge "$members" ] || report "its cluster has fewer than $members nodes" "start or reconnect the other nodes"
case $(value local_state_comment) in
  Synced) output confirmed=true sync=true behind_ms=0 "home_position=$position" "home_lineage=$lineage" ;;
  Donor*) report "the node is a donor or desynced" "wait for the state transfer, or run: mysql $* -e \"SET GLOBAL wsrep_desync=OFF\"" ;;
  *) report "the node is not synced" "wait until it has joined, or read its error log" ;;
esac
