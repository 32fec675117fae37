. ./prelude.sh
. ../drivers/server.sh
. ../drivers/redis.sh
. ../drivers/redis-mark.sh
guard_restarts || :
tell REPLICAOF NO ONE
read_mark promote || { echo "$said" >&2; exit 1; }
