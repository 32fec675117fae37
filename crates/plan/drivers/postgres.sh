# The values of the side, and the places of its data and programs.
# shellcheck disable=SC2034
data=${BATON_PARAM_DATA%/} bin=$BATON_PARAM_BIN owner=$BATON_PARAM_OWNER user=$BATON_PARAM_USER tls=$BATON_PARAM_TLS
host=$BATON_HOST port=$BATON_PORT
cd /
if [ -z "$data" ]; then
  for file in /etc/postgresql/*/*/postgresql.conf /var/lib/pgsql/*/data/postgresql.conf /var/lib/pgsql/data/postgresql.conf; do
    [ -r "$file" ] || continue
    named=$(sed -n "s/^ *port *= *'\{0,1\}\([0-9]*\).*/\1/p" "$file" | tail -n 1)
    [ "${named:-5432}" = "$port" ] || continue
    [ -z "$data" ] || refuse "several servers are set up for the port $port; give the side \`with: {data: …}\`"
    named=$(sed -n "s/^data_directory *= *'\([^']*\)'.*/\1/p" "$file" | tail -n 1)
    data=${named:-${file%/*}}
  done
  # PGDG's packages keep the settings in the data directory, which may be empty.
  [ -n "$data" ] || { set -- /var/lib/pgsql/*/data; [ $# != 1 ] || [ ! -d "$1" ] || ! is_empty "$1" || data=$1; }
  [ -n "$data" ] || refuse "no package has a server on the port $port; give the side \`with: {data: …}\`"
fi
if [ -z "$bin" ]; then
  major=''
  [ ! -r "$data/PG_VERSION" ] || read -r major <"$data/PG_VERSION"
  if [ -z "$major" ]; then major=$(printf '%s\n' "$data" | sed -En 's,^/var/lib/(postgresql|pgsql)/([0-9]+)/.*,\2,p'); fi
  for place in /usr/bin /usr/local/pgsql/bin /usr/pgsql-${major:-*}/bin /usr/lib/postgresql/${major:-*}/bin; do
    [ ! -x "$place/pg_ctl" ] || bin=$place
  done
  [ -n "$bin" ] || refuse "no package has the programs of PostgreSQL $major; give the service \`with: {bin: …}\`"
fi
require_plain_paths "$data" "$bin"
# A rebuild that has not finished leaves no data that counts.
is_incomplete() { [ -d "$data.baton-rebuild" ] || [ -d "$BATON_PARAM_SCRATCH/baton$(printf %s "$data" | tr / -).baton-rebuild" ]; }
# Among three or more sides, each copy connects under the name of its region, and with a slot of that name.
case $BATON_SIDES in *,*,*) is_named=true ;; *) is_named=false ;; esac
