# A server that keeps its files in `$data`, and runs there. `$programs` is a pattern for its name.
# shellcheck disable=SC2034,SC2154
cd /
host=$BATON_HOST port=$BATON_PORT user=$BATON_PARAM_USER config=$BATON_PARAM_CONFIG socket=$BATON_PARAM_SOCKET
[ -z "$BATON_PARAM_BIN" ] || PATH=$BATON_PARAM_BIN:$PATH

find_pids() {
  for pid in $(grep -lsxE "$programs" /proc/[0-9]*/comm | cut -d/ -f3); do ! [ "/proc/$pid/cwd" -ef "$data" ] || echo "$pid"; done
}

kill_server() {
  while pids=$(find_pids); [ -n "$pids" ]; do
    for pid in $pids; do kill -9 "$pid" || [ ! -e "/proc/$pid" ]; done
    sleep 0.05
  done
}

# Starts the unit that matches one of these patterns and uses `$config`. Without such a unit, `launch_server` does the work.
start_by_unit() {
  [ -d "$data" ] || refuse "the directory $data is missing; create it for the user of the server"
  owner=$(stat -Lc %U "$data") unit=''
  [ ! -d /run/systemd/system ] ||
    for name in $({ systemctl list-unit-files --no-legend "$@"; systemctl list-units --all --plain --no-legend "$@"; } | awk '$1 !~ /@\./ { print $1 }'); do
      ! systemctl show -p ExecStart --value "$name" | grep -qF -- "$config" || { unit=$name; break; }
    done
  if can_manage_unit; then
    manage_unit start || { echo "$unit has not started; read: journalctl -u $unit" >&2; return 1; }
  else
    [ -z "$unit" ] || echo "warning: the agent may not start $unit, so systemctl does not control this server" >&2
    [ -d "${socket%/*}" ] || install -d -o "$owner" "${socket%/*}"
    launch_server
  fi
}

# Replaces the file $1 by the line $2. A full disk leaves the old one.
remember() { { printf '%s\n' "$2" >"$1.$$" && mv -f "$1.$$" "$1"; } 2>/dev/null || rm -f "$1.$$"; }

new_id() { cut -c1-13 /proc/sys/kernel/random/uuid; }
