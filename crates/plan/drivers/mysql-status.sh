. ./prelude.sh
. ../drivers/server.sh
. ../drivers/mysql.sh
if ! read_state; then
  case $said in
    *'ERROR 1053'*) output role=starting; exit ;;
    *'ERROR 2002'* | *'ERROR 2013'* | *'does not answer') is_absent || { echo "$said" >&2; exit 1; } ;;
    *) why=$said; require_setup; echo "$why" >&2; exit 1 ;;
  esac
  # With a wrong `socket`, a server that runs would count as stopped.
  if ask_at "$host" "$port" 'DO 0' || [ "${said#*ERROR 1045}" != "$said" ]; then
    ask 'DO 0' || ! is_absent || refuse "a server answers at $host:$port, but none at $socket; correct the value socket"
  fi
  find_data
  if [ -n "$(find_pids)" ]; then output role=starting; else output role=stopped; fi
  exit
fi
kept=''
if [ -e "$data/baton.lineage" ]; then
  read -r kept <"$data/baton.lineage"
else
  # Baton changes nothing in a server that it cannot manage.
  require_setup
  [ -w "$data" ] || refuse "the user $(id -un) cannot write to $data; run the agent as root, or as the user of the server"
fi
# A server that restarts takes no writes until Baton has seen its data.
[ "$is_guarded" = 1 ] || ask 'SET PERSIST_ONLY super_read_only = ON' || :

role=standby follows=false commits=''
if [ "$read_only" = 0 ] && { [ "$writer" = "$uuid" ] || [ "$applies" = 0 ] || [ "$link" = OFF ]; }; then role=primary; fi
IFS='|' read -r kept_lineage kept_writer kept_base <<END
$kept
END
if [ "$role" = primary ]; then
  tell "WITH setting AS (SELECT LOWER(variable_name) name, variable_value value FROM performance_schema.global_variables WHERE variable_name LIKE 'rpl_semi_sync_source%')
    SELECT IF((SELECT COUNT(*) FROM setting WHERE (SUBSTR(name, 22), value) IN (('enabled', 'ON'), ('timeout', '4294967295'), ('wait_point', 'AFTER_SYNC'), ('wait_no_replica', 'ON'))) < 4,
      IF($BATON_PARAM_SYNCHRONOUS, 'alone', ''),
      IF(EXISTS (SELECT 1 FROM performance_schema.global_status WHERE variable_name = 'Rpl_semi_sync_source_clients' AND variable_value = 0)
        OR EXISTS (SELECT 1 FROM performance_schema.threads WHERE processlist_state LIKE 'Waiting for semi-sync ACK%' AND processlist_time >= 3), 'blocked',
      IF((SELECT variable_value FROM performance_schema.global_status WHERE variable_name = 'Rpl_semi_sync_source_clients') > LENGTH(REGEXP_REPLACE('$BATON_SIDES', '[^,]', '')),
        'foreign', 'synchronous')))"
  commits=${said#foreign}
  [ "$said" != foreign ] ||
    output "warning=a replica that is no side confirms commits too, so a failover can lose writes; set rpl_semi_sync_replica_enabled = OFF there, and restart its replication"
  if [ "$kept_writer" = "$uuid" ] && [ "$kept_lineage" != "$lineage" ]; then
    # Somebody has dropped or restored the table.
    write_lineage "$kept_lineage" "$kept_base"
    require_state
  elif [ "$writer" != "$uuid" ]; then
    begin_lineage
    require_state
  fi
  # A replica cannot tell which of its events are enabled on the primary.
  [ "$has_events" = 1 ] || [ "$commits" = blocked ] || ask "UPDATE baton.lineage SET events = $enabled_events" || :
elif [ "$applies$link" = 1ON ] && [ "$source" = "${writer:-$kept_writer}" ]; then
  follows=true
  [ -n "$lineage" ] || lineage=$kept_lineage writer=$kept_writer base=$kept_base errant=''
  [ "$super_read_only" = 1 ] || ask 'SET GLOBAL super_read_only = ON' || :
  # A replica that waits for replicas of its own applies nothing.
  tell "SHOW STATUS LIKE 'Rpl_semi_sync_%_status'"
  case $said in *source_status?ON* | *master_status?ON*) follows=false ;; *replica_status?ON*) ;; *) [ "$BATON_PARAM_SYNCHRONOUS" = false ] || follows=false ;; esac
fi
[ "$kept" = "$lineage|$writer|$base" ] || remember "$data/baton.lineage" "$lineage|$writer|$base"
position=0
count "$base" "$writer" 0
count "$known" "$writer" 1
output "role=$role" "lineage=${lineage:-none}${lineage:+${errant:+-errant}}" "position=$position" "follows=$follows" "commits=$commits"
