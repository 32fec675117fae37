. ./prelude.sh
. ../drivers/server.sh
. ../drivers/mysql.sh
. ../drivers/mysql-control.sh
bring_up
