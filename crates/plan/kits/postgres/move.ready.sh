. ./prelude.sh
data=$1 bin=$2 has_keeper=$3 owner=postgres remedy="follow the first lines of the kit's baton-agent.conf"
cd /
"$bin/pg_ctl" --version >/dev/null || exit
as test -O "$data" -a -f "$data/PG_VERSION" || refuse "$data is no data directory of the user $(as id -un); correct the path, or $remedy"
require_visible_server
find_server
[ -z "$unit" ] || can_manage_unit || refuse "the user $(id -un) may not start and stop $unit; $remedy"
why=$(start_guard_problem)
[ -z "$why" ] || refuse "$why"
