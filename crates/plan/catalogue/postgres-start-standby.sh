for value; do case $value in *[\"\'\`\$[:cntrl:]]*) echo "$value has a character that is special to pg_ctl" >&2; exit 75 ;; esac; done
. ./prelude.sh
data=$1 log=$2 bin=$3 owner=$4 settings=$5; [ -n "$log" ] || log=$data/startup.log
[ -f "$data/standby.signal" ] || { echo "$data is not marked as a standby" >&2; exit 1; }
require_visible_server
# Debian keeps the settings of its clusters elsewhere.
[ -n "$settings" ] || [ -f "$data/postgresql.conf" ] || settings=$(
  grep -lsF "data_directory = '${data%/}'" "${PG_CLUSTER_CONF_ROOT:-/etc/postgresql}"/*/*/postgresql.conf | head -n 1)
as "$bin/pg_ctl" status -D "$data" >/dev/null || {
  echo "$BATON_RUN" | as tee "$data/baton.started-by" >/dev/null
  as "$bin/pg_ctl" start -w -t 300 -D "$data" -l "$log" -o "${settings:+-c config_file='$settings'}"
}
# The server of an earlier attempt may still be starting.
until server_has_started; do
  server_runs || { echo "the server of $data has stopped; read its log" >&2; exit 1; }
  sleep 0.1
done
if as env LC_ALL=C "$bin/pg_controldata" "$data" | grep -q 'state: *in production'; then
  echo "the server of $data runs as a primary; stop it first" >&2
  exit 1
fi
