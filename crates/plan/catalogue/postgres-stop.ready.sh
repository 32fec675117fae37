. ./prelude.sh
bin=$1 data=$2 owner=$3
"$1/pg_ctl" --version
[ ! -d "$2" ] || as test -O "$2" || { echo "$2 does not belong to the user $(as id -un)" >&2; exit 1; }
[ -f "$2/PG_VERSION" ] || { echo "$2 is no data directory" >&2; exit 1; }
require_visible_server
