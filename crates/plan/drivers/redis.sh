# The settings of the side, and its server.
# shellcheck disable=SC2034,SC2154
for file in /etc/redis/redis.conf /etc/valkey/valkey.conf /etc/redis.conf; do [ -n "$config" ] || [ ! -e "$file" ] || config=$file; done
[ -r "$config" ] || refuse "the user $(id -un) cannot read ${config:-the redis.conf of a package}; run the agent as root, or give the side \`with: {config: …}\`"
programs='(redis|valkey)-server' data='' named='' last='' files='appendonlydir appendonly.aof dump.rdb'
# A server that starts follows this address, where nothing listens. It then takes no write and feeds no copy.
nowhere='127.0.0.1 1'
read_settings() {
  while read -r key value; do
    value=${value%"$(printf '\r')"} value=${value#[\"\']} value=${value%[\"\']}
    case $key in
      dir) data=${value%/} ;;
      unixsocket) named=$value ;;
      replicaof | slaveof) last=$value ;;
      include) for file in $value; do read_settings "$file"; done ;;
      ?*) files="$files $value" ;;
    esac
  done <<END
$(grep -shE '^\s*(dir|unixsocket|replicaof|slaveof|include|dbfilename|appendfilename|appenddirname)\s' "$1")
END
}
read_settings "$config"
socket=${socket:-$named}
[ -n "$socket" ] || refuse "$config has no unixsocket, which Baton needs while the port is closed; add one, and restart the server"
case $data in /*) ;; *) refuse "$config has no dir that begins with /; add one, and restart the server" ;; esac
case $config$BATON_PARAM_BIN in *valkey*) brand=valkey other=redis ;; *) brand=redis other=valkey ;; esac
command -v "$brand-cli" >/dev/null || brand=$other
command -v "$brand-cli" >/dev/null || refuse "the agent finds neither redis-cli nor valkey-cli; give the service \`with: {bin: …}\`"
[ -n "${REDISCLI_AUTH-}" ] || unset REDISCLI_AUTH

# Sets `said`. The first argument is the time for the answer.
send() {
  seconds=$1; shift
  said=$(timeout "$seconds" "$brand-cli" -e ${user:+--user "$user"} "$@" 2>&1) || { said=${said:-"the server does not answer"}; return 1; }
}
ask() { send 3 -s "$socket" "$@"; }
tell() { ask "$@" || { echo "$1 has failed: $said" >&2; exit 1; }; }
field() { printf '%s\n' "$said" | tr -d '\r' | sed -n "s/^$1://p"; }
is_absent() { case $said in *'Connection refused'* | *'No such file'*) ;; *) return 1 ;; esac; }

guard_restarts() {
  [ "$last" != "$nowhere" ] || return 0
  printf '\n# The server starts as a replica of nobody. Baton checks its data, and then gives it its role.\nreplicaof %s\n' "$nowhere" 2>/dev/null >>"$config" && last=$nowhere
}

launch_server() { as env -u REDISCLI_AUTH "$brand-server" "$config" --daemonize yes --supervised no </dev/null; }

# Returns when the server has loaded its data.
bring_up() {
  guard_restarts || :
  ask PING || ! is_absent || [ -n "$(find_pids)" ] || start_by_unit 'redis*.service' 'valkey*.service' || return
  misses=0
  until ask DBSIZE; do
    case $said in *LOADING*) misses=0 ;; *) misses=$((misses + 1)) ;; esac
    [ "$misses" -lt 20 ] || { is_absent && [ -n "$(find_pids)" ]; } || { echo "the server has not started: $said; read its logfile" >&2; return 1; }
    sleep 0.05
  done
}

require_setup() {
  tell INFO server
  case $(field redis_version) in [1-5].* | 6.[01].*) refuse "the server has version $(field redis_version), and Baton needs 6.2" ;; esac
  [ "$(field config_file)" -ef "$config" ] || refuse "the server at $socket was not started with $config; correct the value config"
  for rule in "port $port" 'tls-port 0' 'cluster-enabled no' 'replica-read-only yes' 'replica-serve-stale-data yes' 'min-replicas-to-write 0'; do
    ask CONFIG GET "${rule% *}" || refuse "Baton needs the command CONFIG: $said"
    found=$(printf '%s\n' "$said" | sed 1d)
    [ "${found:-${rule#* }}" = "${rule#* }" ] || refuse "the server has \`${rule% *} $found\`, and Baton needs \`$rule\`"
  done
  [ -w "$data" ] || refuse "the user $(id -un) cannot write to $data; run the agent as root, or as the user of the server"
  [ "$last" = "$nowhere" ] || [ -w "$config" ] ||
    refuse "after a restart without its data, this server would empty its copies; end $config with the line \`replicaof $nowhere\`"
}
