for value in "$6" "$8"; do case $value in *[!A-Za-z0-9_]*) echo "$value has a character that is special to SQL" >&2; exit 75 ;; esac; done
host=$1 port=$2 source=$3 source_port=$4 database=$5 name=$6 extension=$7 sequences=$8 user=$9
shift 9
export PGCONNECT_TIMEOUT=3 PGDATABASE="$database" PGUSER="$user"
[ -z "$1" ] || export PGSSLMODE=verify-full PGSSLROOTCERT="$1"
on_copy() { printf '%s\n' "$1" | psql -XAtqw -v ON_ERROR_STOP=1 -h "$host" -p "$port"; }
on_home() { printf '%s\n' "$1" | psql -XAtqw -v ON_ERROR_STOP=1 -v slot="$slot" -v sets="$sets" -h "$source" -p "$source_port"; }
. ./prelude.sh
report() { output "problem=$1" "next=$2"; exit 0; }
now_ms() { date +%s%3N; }
psql_copy="psql -h $host -p $port -U $user -d $database" psql_home="psql -h $source -p $source_port -U $user -d $database"

if [ "$extension" = pglogical ]; then
  row=$(on_copy "SELECT slot_name, status = 'replicating', array_to_string(replication_sets, ',')
    FROM pglogical.show_subscription_status() WHERE subscription_name = '$name'")
  published="SELECT set_reloid::oid FROM pglogical.replication_set_table JOIN pglogical.replication_set USING (set_id)
    WHERE set_name = ANY (string_to_array(:'sets', ','))"
  subscribed="SELECT oid FROM pg_class WHERE relkind IN ('r', 'p')"
  enable="SELECT pglogical.alter_subscription_enable('$name')"
  refresh="SELECT pglogical.alter_subscription_synchronize('$name')"
else
  row=$(on_copy "SELECT subslotname, EXISTS (SELECT FROM pg_stat_subscription w WHERE w.subid = s.oid AND pid IS NOT NULL AND relid IS NULL),
    array_to_string(subpublications, ',') FROM pg_subscription s
    WHERE subname = '$name' AND subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())")
  published="SELECT format('%I.%I', schemaname, tablename)::regclass::oid FROM pg_publication_tables
    WHERE pubname = ANY (string_to_array(:'sets', ','))"
  subscribed="SELECT srrelid FROM pg_subscription_rel JOIN pg_subscription s ON s.oid = srsubid
    WHERE subname = '$name' AND srsubstate IN ('r', 's')"
  enable="ALTER SUBSCRIPTION $name ENABLE"
  refresh="ALTER SUBSCRIPTION $name REFRESH PUBLICATION"
fi
[ -n "$row" ] || { echo "database $database has no subscription $name" >&2; exit 1; }
slot=${row%%|*} sets=${row##*|} works=$(printf %s "$row" | cut -d '|' -f 2)

# Only the worker of PostgreSQL itself knows its position. That of pglogical tells it to its slot.
[ "$extension" = pglogical ] || output "position=$(on_copy "SELECT max(greatest(received_lsn, latest_end_lsn)) - '0/0'
  FROM pg_stat_subscription w JOIN pg_subscription s ON s.oid = subid WHERE s.subname = '$name' AND relid IS NULL
  AND subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())")"
if ! row=$(on_home "SELECT pg_current_wal_flush_lsn() - '0/0', (SELECT system_identifier FROM pg_control_system()) || '/' ||
  ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int,
  (SELECT confirmed_flush_lsn - '0/0' FROM pg_replication_slots WHERE slot_name = :'slot')"); then
  output confirmed=false behind_ms=unknown
  exit 0
fi
end=${row%%|*}
output "home_position=$end" "home_lineage=$(printf %s "$row" | cut -d '|' -f 2)"
[ "$extension" != pglogical ] || output "position=${row##*|}"
# The lag is the time that the copy takes to reach the home's present position.
progress="SELECT greatest(confirmed_flush_lsn, write_lsn) - '0/0' >= $end, greatest(confirmed_flush_lsn, write_lsn),
  coalesce(ceil(extract(epoch FROM write_lag) * 1000), 0) FROM pg_replication_slots LEFT JOIN pg_stat_replication ON pid = active_pid
  WHERE slot_name = :'slot' AND wal_status <> 'lost'"
began=$(now_ms) waited=0
first=$(on_home "$progress")
last=$first
while [ "${last%%|*}" = f ] && [ "$waited" -lt 1500 ]; do
  sleep 0.1
  last=$(on_home "$progress") waited=$(($(now_ms) - began))
done
case $last in
  t*) behind=$waited ;;
  '' | "${first%|*}"'|'*) behind=unknown ;;
  *) behind=$((${last##*|} > waited ? ${last##*|} : waited)) ;;
esac
output confirmed=true "behind_ms=$behind"
[ -n "$last" ] || report "the slot $slot is missing or lost at the source" "create the subscription $name again, and copy its tables anew"

# A sequence counts if these tables own or use it, or if no table does and the copy has it too.
describe() {
  echo "SET search_path = ''; WITH tables (id) AS ($1) SELECT 'table ' || id::regclass FROM tables
    UNION ALL SELECT format('column %s.%I %s', id::regclass, attname, format_type(atttypid, atttypmod))
    FROM tables JOIN pg_attribute ON attrelid = id WHERE attnum > 0 AND NOT attisdropped
    UNION ALL SELECT format('sequence %s|%s|%s', seqrelid::regclass, CASE WHEN has_sequence_privilege(seqrelid, 'SELECT, USAGE')
    THEN coalesce(pg_sequence_last_value(seqrelid), 0)::text ELSE 'unreadable' END,
    CASE WHEN EXISTS (SELECT FROM pg_depend d LEFT JOIN pg_attrdef a ON d.classid = 'pg_attrdef'::regclass AND a.oid = d.objid
    WHERE (d.classid = 'pg_class'::regclass AND d.objid = seqrelid OR d.refobjid = seqrelid) AND coalesce(adrelid, d.refobjid) IN
    (SELECT id FROM tables UNION SELECT relid FROM tables, pg_partition_ancestors(id))) THEN 'used' WHEN NOT EXISTS (SELECT FROM pg_depend d
    WHERE d.classid = 'pg_class'::regclass AND d.objid = seqrelid AND d.deptype IN ('a', 'i', 'e')
    OR d.classid = 'pg_attrdef'::regclass AND d.refobjid = seqrelid) THEN 'free' ELSE 'other' END)
    FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid WHERE $sequences AND seqincrement > 0 AND relpersistence <> 't'"
}
of_home=$(on_home "$(describe "$published")")
of_copy=$(on_copy "$(describe "$subscribed")")
missing=$(printf '%s\n' "$of_copy" -- "$of_home" | awk -F '|' '
  $0 == "--" { home = 1; next }
  !home { has[$1] = $2; next }
  $3 == "other" || $3 == "free" && !($1 in has) { next }
  $2 == "unreadable" || ($1 in has) && has[$1] == "unreadable" { print "unreadable " $1; exit }
  NF && (!($1 in has) || has[$1] + 0 < $2 + 0) { print $1; exit }')
case $missing in
  table*) report "it does not receive the $missing" "create the table on the copy if it is missing, then run: $psql_copy -c \"$refresh\"" ;;
  unreadable*) report "the role $user cannot read the ${missing#* }" "on both servers, run: GRANT SELECT ON SEQUENCE ${missing#* * } TO $user" ;;
  column*) report "it lacks the $missing" "add or change that column with ALTER TABLE, in: $psql_copy" ;;
esac
[ "$works" = t ] || report "the subscription $name is disabled, or stopped by a conflict" \
  "resolve the conflict that the subscriber's log names, if any, then run: $psql_copy -c \"$enable\""
[ -z "$missing" ] || report "its $missing is behind the source's, so new rows would get used keys" \
  "$psql_home -Atc \"SELECT format('SELECT setval(%L, %s);', format('%I.%I', schemaname, sequencename), \
least(last_value::numeric + 1000000, max_value)) FROM pg_sequences WHERE last_value IS NOT NULL AND increment_by > 0\" | $psql_copy"
