url=$1 data=$2
. ./prelude.sh
curl -fsS -m 10 -o /dev/null "$1/config"
[ -w "$(dirname "$2")" ] && { [ ! -e "$2" ] || [ -w "$2" ]; } || { echo "the agent may not rename and delete $2" >&2; exit 1; }
require_patroni_data
