# Makes a Redis replica the master through Sentinel, without losing a write. The step pauses writes, waits until the replica has
# caught up, and fails over. It then makes the old master a replica, and disconnects its clients.
#
# Idempotent: no: a second failover would move the master back.
# Probe:      the replica is the only master. The probe waits up to 90 seconds for a failover to finish. It says no only if no
#             Sentinel has changed the master in the last hour. If the step is in doubt, check `SENTINEL master NAME` and the
#             Sentinels' logs.
# Ready:      a Sentinel knows the master, the replica follows it or is the master, and the master allows the step's commands.
#             Without `ACL DRYRUN` (Redis 7), the step is checked in part.
# Undo:       none: the same step with the other address moves the master back.
# Traps:      Sentinel chooses the replica, so `to` must have the best `replica-priority`.
#             If the step is killed, the old master blocks writes for up to a minute. To end that sooner once `to` is the
#             master, send the old one `REPLICAOF HOST PORT`, and then `CLIENT UNPAUSE`.
#             If the old master does not answer, the step does nothing: Sentinel replaces it by itself.
#             The agent's host needs `redis-cli`.
# Tested:     against Redis 7.0 with one and with three replicas, and three Sentinels.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: redis-failover
  description: Moves the master of a Redis to a replica through Sentinel, without losing a write.
spec:
  params:
    sentinels: {type: list, description: "The Sentinels, each `HOST:PORT`."}
    master: {type: string, pattern: "[A-Za-z0-9._-]+", description: "The name that the Sentinels have for the master."}
    to: {type: string, pattern: ".+:[0-9]+", description: "The replica that becomes the master, `HOST:PORT` as the Sentinels say it."}
    password: {type: string, default: "", description: "Where the agent reads the password of the Redis servers: `env:NAME` or `file:PATH`."}
  outputs:
    held: For how many milliseconds writes were held.
  idempotent: false
  command:
    run:
      - sh
      - -euc
      - |
        sentinels=$(printf %s "$1" | tr , ' ') name=$2 to=$3
        at() { place=$1; shift; timeout 5 redis-cli -h "$${place%:*}" -p "$${place##*:}" "$@"; }
        end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
        server() { at "$@" | tr -d '\r'; }
        # The password is that of the servers.
        sentinel() (unset REDISCLI_AUTH; at "$chosen" sentinel "$@")
        # Only one Sentinel is used. If an answer is lost, another one would start a second failover.
        for chosen in $sentinels ''; do
          [ -n "$chosen" ] || { echo "no Sentinel answers" >&2; exit 75; }
          ! sentinel master "$name" >/dev/null || break
        done
        master() { (chosen=$1; sentinel get-master-addr-by-name "$name") | paste -sd:; }
        offset() { server "$1" info replication | sed -n 's/^master_repl_offset://p'; }
        old=$(master "$chosen") || exit 75
        [ "$old" != "$to" ] || { echo held=0 >>"$BATON_OUTPUT"; exit; }
        server "$to" info replication | grep -qx master_link_status:up || { echo "$to does not follow $old" >&2; exit 75; }
        best=$(sentinel replicas "$name" | paste - - | awk '$1 == "name" { name = $2 } $1 == "flags" { is_up = $2 == "slave" }
          $1 == "slave-priority" && is_up && $2 > 0 { if (!names || $2 < best) { best = $2; names = name } else if ($2 == best) names = names " or " name }
          END { print names }')
        [ "$best" = "$to" ] || { echo "Sentinel would choose $${best:-no replica}: give $to the best replica-priority" >&2; exit 75; }
        begun=$(date +%s%3N)
        [ "$(server "$old" client pause 60000 write)" = OK ] || { echo "$old did not pause its writes" >&2; exit 75; }
        release() { server "$old" client unpause >&2; }
        for _ in $(seq 50); do [ "$(offset "$old")" != "$(offset "$to")" ] || break; sleep 0.1; done
        [ "$(offset "$old")" = "$(offset "$to")" ] || { release; echo "$to is behind $old" >&2; exit 75; }
        said=$(sentinel failover "$name") || said="no answer"
        case $said in
          OK | "no answer") ;;
          *) release; echo "Sentinel refuses: $said" >&2; exit 75 ;;
        esac
        while :; do
          flags=$(sentinel master "$name" | paste - - | grep '^flags') || flags=''
          for one in $chosen $sentinels; do new=$(master "$one"); [ -z "$new" ] || break; done
          if [ -n "$new" ] && [ "$new" != "$old" ]; then
            [ "$(server "$new" role | head -n1)" != master ] || break
          elif [ "$one$new" = "$chosen$old" ]; then
            case $said/$flags in
              */ | *failover_in_progress*) ;;
              OK/*) release; end_in failure "Sentinel $chosen has aborted the failover, and $old is still the master: read its log" ;;
              *) end_in doubt "Sentinel $chosen did not answer the request, and shows no failover" ;;
            esac
          fi
          sleep 0.05
        done
        server "$old" replicaof "$${new%:*}" "$${new##*:}" >&2
        release
        server "$old" client kill type normal >&2
        [ "$new" = "$to" ] || end_in failure "Sentinel has made $new the master, and not $to"
        echo "held=$(($(date +%s%3N) - begun))" >>"$BATON_OUTPUT"
      - redis-failover
      - ${params.sentinels}
      - ${params.master}
      - ${params.to}
    secrets: {REDISCLI_AUTH: "${params.password}"}
  noEffect: [75]
  probe:
    command:
      run:
        - sh
        - -uc
        - |
          sentinels=$(printf %s "$1" | tr , ' ') name=$2 to=$3 told=''
          at() { place=$1; shift; timeout 5 redis-cli -h "$${place%:*}" -p "$${place##*:}" "$@"; }
          sentinel() (unset REDISCLI_AUTH; at "$one" sentinel "$1" "$name")
          doubt() { echo "$1" >&2; echo "baton_doubt=$1" >>"$BATON_OUTPUT"; exit 2; }
          # Exits with the answer, or sets `pending`.
          look() {
            for one in $sentinels; do
              said=$(sentinel master | paste -sd' ')
              case " $said " in
                *failover_in_progress*) pending="Sentinel $one is still failing over"; return ;;
                *" ip $${to%:*} port $${to##*:} "*)
                  for old in $(sentinel replicas | paste - - | awk '$1 == "name" { print $2 }'); do
                    pending="$to is the master, but so is $old: send it REPLICAOF $${to%:*} $${to##*:}, and then CLIENT UNPAUSE"
                    [ "$(at "$old" role | head -n1)" != master ] || return
                  done
                  exit 0 ;;
                *" config-epoch 0 "*) ;;
                *" role-reported-time "*)
                  age=$${said#* role-reported-time }
                  [ "$${age%% *}" -gt 3600000 ] || doubt "$to is not the master, but Sentinel $one may have failed over in the last hour" ;;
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
        - redis-failover
        - ${params.sentinels}
        - ${params.master}
        - ${params.to}
      secrets: {REDISCLI_AUTH: "${params.password}"}
    timeout: 3m
  retry: {attempts: 3, backoff: 2s, maxBackoff: 10s}
  ready:
    command:
      run:
        - sh
        - -uc
        - |
          command -v redis-cli >/dev/null || { echo "redis-cli is not installed"; exit 1; }
          at() { place=$1; shift; timeout 5 redis-cli -h "$${place%:*}" -p "$${place##*:}" "$@" 2>/dev/null; }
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
        - redis-failover
        - ${params.sentinels}
        - ${params.master}
        - ${params.to}
      secrets: {REDISCLI_AUTH: "${params.password}"}
  timeout: 1m
  estimate: 2s
