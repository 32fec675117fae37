. ./prelude.sh
[ -z "$BIN" ] || PATH=$BIN:$PATH
command -v mysql >/dev/null || refuse "the agent finds no program mysql"
# The lock tells a commit that hangs from another client's lock.
if said=$(mysql --no-defaults -NB --protocol=tcp -h "$HOST" -P "$PORT" -u "$LOGIN" ${CA:+--ssl-mode=VERIFY_IDENTITY "--ssl-ca=$CA"} -e "
    SET autocommit = 1, lock_wait_timeout = 1, innodb_lock_wait_timeout = 1;
    SET @turn = GET_LOCK('baton-canary-$SENDER', 0);
    SET @sql = IF(@turn, 'INSERT INTO baton.canary VALUES (''$SENDER'', LAST_INSERT_ID(1)) ON DUPLICATE KEY UPDATE count = LAST_INSERT_ID(count + 1)', 'DO 0');
    PREPARE own FROM @sql; EXECUTE own; SELECT IF(@turn, LAST_INSERT_ID(), 'an earlier write has not been committed')" 2>&1); then
  case $said in [0-9]*) output "count=$said"; exit ;; esac
fi
# Another server would answer the same: a login, a limit of connections, a lock, a missing table or a certificate.
case $said in *ERROR\ 104[0459]* | *ERROR\ 1129* | *ERROR\ 1130* | *ERROR\ 114[26]* | *ERROR\ 120[35]* | *ERROR\ 1226* | *'verify failed'*) refuse "$said" ;; esac
echo "$said" >&2
exit 1
