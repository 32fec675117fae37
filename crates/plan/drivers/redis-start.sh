. ./prelude.sh
. ../drivers/server.sh
. ../drivers/redis.sh
bring_up
