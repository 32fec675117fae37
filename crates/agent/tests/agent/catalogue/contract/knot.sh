# Knot DNS behind a relay. The zone's serial counts the updates.
needs='knotd socat dig nsupdate'
key=c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LTEyMzQ=

record() { if [ "$kind" = A ]; then echo "127.0.$1.30"; else echo "10 $1 443 east.shop.test."; fi; }
serial() { dig @127.0.0.1 -p "$port1" +tcp +short shop.test SOA | cut -d ' ' -f 3; }
set_record() {
  lines "server 127.0.0.1 $port1" "key hmac-sha256:baton $key" 'zone shop.test' "update delete app.shop.test $kind" \
    "update add app.shop.test 5 $kind $(record "$1")" send | nsupdate -v
}
start() {
  echo "$key" >key
  lines '@ 60 SOA ns admin 1 60 60 600 60' '@ 60 NS ns' 'ns 60 A 127.0.0.1' >zone
  cat >knot.conf <<END
server:
  rundir: $T
  listen: 127.0.0.1@$port1
database:
  storage: $T
key:
  - id: baton
    algorithm: hmac-sha256
    secret: $key
acl:
  - id: update
    key: baton
    action: update
zone:
  - domain: shop.test
    file: $T/zone
    acl: update
END
  spawn socat "TCP-LISTEN:$port2,bind=127.0.0.1,fork,reuseaddr" "EXEC:sh call relay"
  spawn knotd -c knot.conf
  await prints 1 serial
  await dig @127.0.0.1 -p "$port2" +tcp shop.test SOA
}
relay() {
  dd bs=4096 count=1 status=none >"message-$$"
  forward() { socat -t 60 - "TCP:127.0.0.1:$port1" <"message-$$"; }
  # The check of readiness deletes a record of `baton.invalid`.
  if grep -qa invalid "message-$$"; then forward; else intercept forward; fi
}
reset() { set_record 1; serial >before; }
absent() { echo name=no-such.shop.test; }
params() {
  lines "server=127.0.0.1:$port2" zone=shop.test name=app.shop.test "from=$(record 1)" "to=$(record 2)" key-name=baton "key=file:$T/key"
}
finish() { [ "$fault" != KilledElsewhere ] || [ -s effects ] || { set_record 3; echo >effects; }; }
effects() { echo $(($(serial) - $(cat before) - $(wc -l <effects))); }
