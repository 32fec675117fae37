# Functions that several scripts share. `build.rs` replaces a script's line `. ./prelude.sh` with the ones that it names.
# An empty line ends each function. They share the variables of the script.
# shellcheck disable=SC2034,SC2154

as() { if [ "$(id -u)" = 0 ]; then env -u HOME setpriv --reuid="$owner" --regid="$owner" --init-groups -- "$@"; else "$@"; fi; }

output() { printf '%s\n' "$@" >>"$BATON_OUTPUT"; }

end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }

refuse() { echo "$1" >&2; exit 75; }

play() { ANSIBLE_STDOUT_CALLBACK=json ANSIBLE_NOCOLOR=1 ansible-playbook "$@"; }

ansible_total() { printf '%s' "$stats" | tr ',{}' '\n\n\n' | sed -n "s/^\"$1\":\([0-9]*\)$/\1/p" |
  { total=0; while read -r count; do total=$((total + count)); done; echo "$total"; }; }

rds() { aws --region "$region" rds "$@" --output text; }

send_to_rds() {
  asked=yes
  said=$(export AWS_MAX_ATTEMPTS=1; request 2>&1) || {
    echo "$said" >&2
    case $said in
      *'(Internal'* | *'(ServiceUnavailable'* | *'(5'*) ;;
      *'An error occurred ('*) exit 75 ;;
    esac
  }
}

job_error() { az rest --method get --url "$1?$api" --output tsv --query 'properties.errors[].serviceErrorDetails.message'; }

lower() { printf %s "$1" | tr A-Z, 'a-z '; }

# shellcheck disable=SC2254 # They are patterns.
matches() { for pattern in $(lower "$1"); do case $wanted in $pattern) return 0 ;; esac; done; return 1; }

cloud_sql() { gcloud sql "$@" --project "$project" --quiet; }

kube() { kubectl --context="$context" --namespace="$namespace" "$@"; }

require_right() {
  answer=$(kube auth can-i "$@") || [ -n "$answer" ]
  [ "$answer" = yes ] || { echo "context $context may not $* in $namespace" >&2; exit 1; }
}

# For an object that may appear only during the run.
check_in_part_without() { kube get "$1" -o name >/dev/null || output baton_checked=part; }

# Such a workload has no rollout to wait for.
is_replaced_by_hand() { [ "$(kube get "$workload" -o 'jsonpath={.spec.updateStrategy.type}')" = OnDelete ]; }

# Whether the workload has as many ready pods as it wants. Kubernetes leaves out a count of 0.
has_ready_pods() {
  counts='{.spec.replicas}{.status.desiredNumberScheduled}/{.status.readyReplicas}{.status.numberReady}'
  found=$(kube get "$workload" -o "jsonpath=$counts/{.metadata.generation}/{.status.observedGeneration}") && echo "$found" | {
    IFS=/ read -r wanted ready generation observed
    [ "${wanted:-0}/$generation" = "${ready:-0}/$observed" ]
  }
}

await_rollout() {
  if is_replaced_by_hand; then until has_ready_pods; do sleep 2; done; else kube rollout status "$workload" --timeout=0; fi
}

# Whether at most $1 pods of the workload can still run. Its status leaves out terminating pods. Exit 2: no answer.
has_at_most_pods() {
  found=$(kube get "$workload" -o 'go-template={{.kind}}/{{.metadata.name}} {{range $k, $v := .spec.selector.matchLabels}}{{$k}}={{$v}},{{end}}') || exit 2
  labels=${found#* } parent='.metadata.ownerReferences[?(@.controller==true)]'
  pods=$(kube get pods --selector="${labels%,}" --field-selector='status.phase!=Succeeded,status.phase!=Failed' \
    -o "jsonpath={range .items[*]}{$parent.kind}/{$parent.name} {.metadata.labels.pod-template-hash}{'\n'}{end}") || exit 2
  # Other workloads may have the same labels.
  printf '%s\n' "$pods" | awk -v own="${found%% *}" -v most="$1" '
    sub(/^ReplicaSet/, "Deployment") { sub("-" $2 "$", "", $1) }
    $1 == own { count++ }
    END { if (count > most) { print "pods left of " own ": " count; exit 1 } }'
}

await_at_most_pods() { until has_at_most_pods "$1"; do sleep 1; done; }

wanted_replicas() { kube get "$workload" -o 'jsonpath={.spec.replicas}'; }

# The annotation in which a step keeps the number of replicas before it. Its name has room for 63 characters.
replicas_note() { echo "baton/before-$(printf %s "$BATON_RUN/$BATON_STEP" | cksum | tr ' ' -)"; }

noted_replicas() { kube get "$workload" -o "go-template={{with .metadata.annotations}}{{with index . \"$(replicas_note)\"}}{{.}}{{end}}{{end}}"; }

# Whether all EC2 instances with the tag $2 in the region $1 are off. Exit 2: no answer, or no such instance.
are_instances_off() {
  states=$(aws --region "$1" ec2 describe-instances --output text --query 'Reservations[].Instances[].State.Name' \
    --filters "Name=tag:${2%%=*},Values=${2#*=}") || exit 2
  case $states in '' | None) echo "no instance has the tag $2" >&2; exit 2 ;; esac
  for state in $states; do
    case $state in stopped | terminated) ;; *) return 1 ;; esac
  done
}

# Asks the controllers $1 under the user $2. Exit 2: no answer.
are_machines_off() {
  for one in $(printf %s "$1" | tr , ' '); do
    case $(ipmitool -I lanplus -H "$one" -U "$2" -E chassis power status) in
      *"is off"*) ;;
      *"is on"*) echo "$one says that its machine is on" >&2; return 1 ;;
      *) echo "$one does not answer" >&2; exit 2 ;;
    esac
  done
}

# Not as an argument, where others could read it.
authorization() { printf 'Authorization: %s\n' "${AUTHORIZATION-}"; }

patroni_shows() { curl -fs -m 5 "$url/patroni" | tr -d ' ' | grep -q "$1"; }

# The directory may be missing only while Patroni has no server, or after an attempt has renamed it.
require_patroni_data() {
  for file in "$data/PG_VERSION" "$data".baton-old-*; do [ ! -e "$file" ] || return 0; done
  ! patroni_shows '"state":"running"' || refuse "$url runs a server, but $data is no data directory; correct the path"
}

# Sends the query $2 to the Prometheus $1 for the tenant $3, and waits $4 seconds. Sets `compact`, the answer without spaces.
ask_prometheus() {
  case $3 in *[[:cntrl:]]*) refuse "$3 has a character that is special to HTTP" ;; esac
  said=$(authorization | curl -sSg --max-time "$4" -H @- -H "X-Scope-OrgID:$3" --get --data-urlencode "query=$2" "${1%/}/api/v1/query") || return
  compact=$(printf %s "$said" | tr -d ' \t\r\n')
  case $compact in
    *'"resultType":"vector"'* | *'"resultType":"scalar"'*) ;;
    *) printf 'Prometheus answered with no number: %.300s\n' "$(printf %s "$said" | tr '\n' ' ')" >&2; return 1 ;;
  esac
}

# Whether that answer lacks the data of a store. Warnings that begin with `PromQL` only comment on the query.
is_partial() {
  printf %s "$compact" | sed -E 's/"PromQL(info|warning):([^"\\]|\\.)*",?//g' | grep -qE '"warnings":\["|"isPartial":true' || return
  printf 'the answer of Prometheus is partial: %.300s\n' "$(printf %s "$said" | tr '\n' ' ' | grep -oE '"(warnings|isPartial)".*')" >&2
}

backup_info() { as pgbackrest --config="$config" --stanza="$stanza" --output=json info; }

control() { as env LC_ALL=C "$bin/pg_controldata" "$data" | sed -n "s/^$1: *//p"; }

usual_watermark() { rabbitmqctl -q ${node:+-n "$node"} eval 'application:get_env(rabbit, vm_memory_high_watermark).' | tr -d ' "{}' | sed 's/^ok,//; s/^relative,//; s/,/ /'; }

redis_at() { place=$1; shift; timeout 5 redis-cli -h "${place%:*}" -p "${place##*:}" "$@"; }

ask_haproxy() { printf '%s\n' "$1" | socat -t5 - "$at"; }

require_plain_paths() {
  for value; do case $value in *[\"\'\`\$[:cntrl:]]*) refuse "$value has a character that is special to pg_ctl" ;; esac; done
}

conninfo_pair() { printf "%s='%s' " "$1" "$(printf %s "$2" | sed "s/['\\\\]/\\\\&/g")"; }

# How Baton connects to the host $1 and the port $2.
conninfo() {
  conninfo_pair host "$1"; conninfo_pair port "$2"; conninfo_pair user "$user"
  [ "$tls" != host ] || tls=/etc/ssl/certs/ca-certificates.crt
  [ -z "$tls" ] || { conninfo_pair sslmode verify-full; conninfo_pair sslrootcert "$tls"; }
}

# Sends the SQL $2 to the server $1. The SQL reads $3 as :'a' and $4 as :'b'.
run_sql() {
  printf '%s\n' "$2" | as "$bin/psql" -XAtqw -v ON_ERROR_STOP=1 -v "a=${3-}" -v "b=${4-}" -d "dbname=postgres connect_timeout=10 $1"
}

lsn_bytes() { echo $((0x${1%/*} * 4294967296 + 0x${1#*/})); }

is_empty() { [ ! -e "$1" ] || { [ -r "$1" ] && [ -z "$(find "$1/" -mindepth 1 -maxdepth 1 ! -name lost+found)" ]; }; }

# The settings in which a standby needs at least the values of its primary.
server_limits() {
  run_sql "$1" "SELECT name || ' ' || setting FROM pg_settings WHERE name IN
    ('max_connections', 'max_locks_per_transaction', 'max_prepared_transactions', 'max_wal_senders', 'max_worker_processes')"
}

# The files of the log, each after its first byte. A recycled file has another address in its header than in its name.
log_files() {
  for file in "$data"/pg_wal/????????????????????????; do
    name=${file##*/????????}
    case $name in *[!0-9A-F]*) continue ;; esac
    start=$((0x${name%????????} * 4294967296 + 0x${name#????????} * segment))
    [ "$(od -An -tu8 -j8 -N8 "$file" | tr -d ' ')" != "$start" ] || echo "$start ${file##*/}"
  done
}

# The end of the last whole record in the newest file of the log. pg_waldump names the place at which it cannot go on.
end_of_log() {
  [ -x "$bin/pg_waldump" ] || return 0
  segment=$(control 'Bytes per WAL segment')
  log_files | sort -k2,2 | tail -n 1 | while read -r start name; do
    said=$(as env LC_ALL=C "$bin/pg_waldump" -r Gin "$data/pg_wal/$name" 2>&1 >/dev/null | tail -n 1)
    found=$(echo "$said" | sed -En 's,.* (at|after) ([0-9A-F]+/[0-9A-F]+).*,\2,p')
    case $said in
      '') echo $((start + segment)) ;;
      *' offset '*) offset=$(echo "$said" | sed -E 's/.* offset ([0-9]+).*/\1/'); echo $((start + offset)) ;;
      *) if [ -n "$found" ]; then lsn_bytes "$found"; else echo "$start"; fi ;;
    esac
  done
}

# Describes the first limit on standard input that the standby does not reach.
low_limit() {
  LIMITS=$limits awk '
    BEGIN { for (i = split(ENVIRON["LIMITS"], word); i > 0; i -= 2) own[word[i - 1]] = word[i] }
    $1 in own && own[$1] + 0 < $2 { print $1 " is " own[$1] " on the standby and " $2 " on the primary; raise it, and restart the standby"; exit }'
}

server_pid() { head -n 1 "$data/postmaster.pid" 2>/dev/null; }

# Only 3 means that no server runs.
server_runs() { [ -e "$data/postmaster.pid" ] && { as "$bin/pg_ctl" status -D "$data" >/dev/null 2>&1 || [ $? != 3 ]; }; }

# Whether a server uses the data directory under a process id that means nothing here, as in a container.
server_is_hidden() {
  [ -s "$data/postmaster.pid" ] && ! as test "/proc/$(server_pid)/cwd" -ef "$data" || return
  for status in $(grep -lsE "^NSpid:.*[0-9][[:space:]]+$(server_pid)\$" /proc/[0-9]*/status); do
    ! as test "${status%status}cwd" -ef "$data" || return 0
  done
  ! server_runs || return
  # The file names its port, its socket and its first address.
  for place in "$(sed -n 5p "$data/postmaster.pid")" "$(sed -n '6{s/^\*$/localhost/; p}' "$data/postmaster.pid")"; do
    [ -n "$place" ] || continue
    "$bin/pg_isready" -q -t 1 -h "$place" -p "$(sed -n 4p "$data/postmaster.pid")" -U postgres || [ $? = 1 ] || continue
    server_runs || return 0
  done
  return 1
}

require_visible_server() {
  ! server_is_hidden || refuse "the server of $data runs in a container, where this agent cannot control it; run the agent in that container, or do this step by hand"
}

# Without `hot_standby`, a standby never becomes `ready`.
server_has_started() { grep -qsE '^(ready|standby) *$' "$data/postmaster.pid"; }

# The titles of the server's processes.
server_processes() {
  grep -ls "^PPid:.$(server_pid)\$" /proc/[0-9]*/status | while read -r file; do tr -d '\0' <"${file%status}cmdline" && echo; done 2>/dev/null || :
}

# Sets `unit`, `options` and `log`, which say how the server of this data directory is started.
find_server() {
  real=$(realpath -m "$data") unit='' log=$data/startup.log
  options=$(sed 's/^[^"]*//; s/"-D" "[^"]*"//g' "$data/postmaster.opts" 2>/dev/null) || :
  for file in /etc/postgresql/*/*/postgresql.conf; do
    named=$(sed -n "s/^data_directory *= *'\([^']*\)'.*/\1/p" "$file" 2>/dev/null | tail -n 1)
    [ "$(realpath -m "${named:-/}")" = "$real" ] || continue
    cluster=$(echo "$file" | cut -d/ -f4,5 | tr / -)
    unit=postgresql@$cluster.service options=${options:-"-c config_file=$file"}
    ! as test -w /var/log/postgresql || log=/var/log/postgresql/postgresql-$cluster.log
  done
  [ -d /run/systemd/system ] || { unit=''; return; }
  # A pattern finds only units that are loaded.
  named=$(systemctl list-unit-files --no-legend 'postgres*.service' | awk '$1 !~ /@\./ { print $1 }' |
    xargs systemctl show -p Id,Type,Environment,ExecStart '*.service' | DATA=${data%/} REAL=$real awk -v RS= '
      /Id=postgresql|path=[^ ]*\/(postgres|postmaster|pg_ctl) / && !/Type=oneshot/ {
        found = 0
        for (i = 1; i <= NF; i++) {
          if ($i ~ /^Id=/) id = substr($i, 4)
          path = $i; sub(/^.*=|^-D/, "", path); sub(/\/$/, "", path)
          if (path == ENVIRON["DATA"] || path == ENVIRON["REAL"]) found = 1
        }
        if (found) { print id; exit }
      }')
  unit=${named:-$unit}
}

manage_unit() { if [ "$(id -u)" = 0 ]; then systemctl "$@" "$unit"; else sudo -n systemctl "$@" "$unit"; fi; }

can_manage_unit() {
  [ -n "$unit" ] && { [ "$(id -u)" = 0 ] || { sudo -nl systemctl start "$unit" && sudo -nl systemctl stop --no-block "$unit"; } >/dev/null 2>&1; }
}

start_guard_problem() {
  [ -z "$unit" ] || [ "$has_keeper" = false ] || systemctl show -p ExecStartPre "$unit" | grep -q 'keeper check' ||
    echo "after a boot, $unit could start without its keeper; give it the ExecStartPre of the manual's leases.md"
}

abort_server() { ! server_runs || as "$bin/pg_ctl" stop -m immediate -w -D "$data" || ! server_runs; }

# Waits until the server has written its last record, and aborts it after $1 seconds. Its archiver may live on.
shut_down() {
  began=$(date +%s) signal_at=0
  if can_manage_unit && manage_unit stop --no-block; then
    # The unit would count as failed if its own command found no server.
    [ "$(systemctl show -p MainPID --value "$unit")" != "$(server_pid)" ] || signal_at=2
  fi
  while server_runs; do
    waited=$(($(date +%s) - began))
    [ "$waited" -lt "$1" ] || { abort_server; return; }
    [ "$waited" -lt "$signal_at" ] || { as "$bin/pg_ctl" stop -m fast -W -D "$data" >/dev/null || ! server_runs || return; signal_at=$1; }
    # A server that is only starting has the state of its last stop.
    if grep -qs '^stopping' "$data/postmaster.pid" && [ "$(control 'Database cluster state')" = "shut down" ]; then return; fi
    sleep 0.05
  done
}

start_directly() {
  as env -u PGPASSWORD HOME="$(getent passwd "$(as id -u)" | cut -d: -f6)" "$bin/pg_ctl" start -w -t 86400 -D "$data" -l "$log" -o "$options ${1-}" </dev/null ||
    { tail -n 5 "$log" >&2; return 1; }
}

start_server() {
  if can_manage_unit; then
    manage_unit start && server_runs || { tail -n 5 "$log" >&2 || :; echo "$unit has not started; read: journalctl -u $unit" >&2; return 1; }
  else
    [ -z "$unit" ] || echo "warning: the agent may not start $unit, so systemctl does not control this server" >&2
    start_directly
  fi
}

report_final_position() {
  state=$(control 'Database cluster state') final='' position='' lineage=''
  case $state in "shut down" | "shutting down" | "in production") lineage=$(control 'Database system identifier')/$(control "Latest checkpoint's TimeLineID") ;; esac
  [ "$state" != "shut down" ] || { final=$(control 'Latest checkpoint location'); position=$(lsn_bytes "$final"); }
  output "final_lineage=$lineage" "final_position=$position"
}

# Until `release_log`, no checkpoint removes log that a standby or a rewind still needs.
hold_log() {
  ! server_runs || [ "$(cut -d. -f1 "$data/PG_VERSION")" -lt 13 ] ||
    { printf "\nwal_keep_size = '1000TB'\n" | as tee -a "$data/postgresql.auto.conf" >/dev/null && as "$bin/pg_ctl" reload -s -D "$data" && sleep 0.1; } || :
}

release_log() { as sed -i --follow-symlinks "/^wal_keep_size = '1000TB'\$/d; /^\$/d" "$data/postgresql.auto.conf" || :; }

# For how many standbys a commit waits, with $1 in `synchronous_standby_names`.
standbys_needed() { printf '%s\n' "$1" | sed -E 's/^ *(any|first)? *([0-9]+) *\(.*/\2/I; t; s/^ *$/0/; t; s/.*/1/'; }

require_plain_words() {
  for value; do case $value in *[\;!\\[:cntrl:]]*) refuse "$value has a character that is special to HAProxy or socat" ;; esac; done
}

tell_balancer() {
  case $1 in /*) at=UNIX-CONNECT:$1 ;; *) at=TCP:$1,connect-timeout=3 ;; esac
  printf '%s\n' "$2" | socat -t3 -T3 - "$at"
}

# Runs the awk program $3 on the servers of the backend $2 at the balancer $1, with a variable for each fact. Exit 2: no answer.
# A server's `region` is the longest of `regions` in its name, or empty. Without `regions`, it is its name.
each_server() {
  said=$(tell_balancer "$1" "show info;show stat $2 6 -1;show servers state $2") && [ -n "$said" ] || { echo "$1 does not answer" >&2; return 2; }
  balancer=$1 program=$3; shift 3
  printf '%s\n' "$said" | awk -v at="$balancer" -v regions="$regions" "$@" '
    $1 == "Pid:" { pid = $2 }
    split($0, stat, ",") > 44 { stats[stat[2]] = $0; if (stat[2] == "BACKEND") peak_rate = stat[36] }
    $1 !~ /^[0-9]+$/ || NF < 14 { next }
    {
      name = $4; up = $6 == 1 || $6 == 2; admin = $7; weight = $8; full = $9; failed_check = $12 == 2; checked = int($14 / 4) % 2
      split(stats[name], stat, ","); sessions = stat[5]; requests = stat[8]; errors = stat[14] + stat[15] + stat[44]
      backup = regions != "" && stat[21] == 1; out = admin % 4 || admin >= 8; serves = up && !out && weight > 0 && !backup
      region = regions == "" ? name : ""
      for (i = backup ? 0 : split(regions, listed, ","); i > 0; i--)
        if (tolower(name) "-" ~ "(^|[-_.:])" listed[i] (listed[i] ~ /[0-9]$/ ? "[^0-9]" : "[^a-z]") && length(listed[i]) > length(region)) region = listed[i]
    }'"$program"
}

answering_balancers() {
  found=$(for one in $(printf %s "$1" | tr , ' '); do
    [ -n "$(tell_balancer "$one" 'show info' 2>/dev/null)" ] && printf '%s,' "$one" || echo "$one does not answer, and is left out" >&2
  done)
  [ -n "$found" ] && printf %s "${found%,}" || { echo "no balancer answers" >&2; return 1; }
}

# Prints how much the counters of each server of the backend $2 grow at the balancer $1 in $3 seconds.
counter_growth() {
  count() { each_server "$1" "$2" 'region != "" { printf "%s %s %.0f %.0f\n", name, region, requests, errors }'; }
  { count "$1" "$2" && sleep "$3" && count "$1" "$2"; } | awk '$1 in all && $3 >= all[$1] { print $2, $3 - all[$1], $4 - bad[$1] } { all[$1] = $3; bad[$1] = $4 }'
}

# Succeeds if more than $5 percent of the requests of the region $4 fail within $3 seconds, and another region does clearly better.
fails_requests() {
  for one in $(echo "$1" | tr , ' '); do counter_growth "$one" "$2" "$3" & done | awk -v own="$4" -v limit="$5" '
    { all[$1] += $2; bad[$1] += $3 }
    END {
      if (bad[own] < 3 || bad[own] * 100 <= limit * all[own]) exit 1
      for (other in all) if (3 * bad[other] * all[own] < bad[own] * all[other]) exit 0
      exit 1
    }'
}
