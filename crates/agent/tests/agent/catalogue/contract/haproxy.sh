# An HAProxy with two servers. Each row begins where the one before it has ended.
needs='haproxy socat'

tell() { echo "$1" | socat - "UNIX-CONNECT:$T/socket"; }
# Column 5 has the sessions, 18 the status and 19 the weight.
east() { tell 'show stat' | grep ^app,east, | cut -d, -f"$1"; }
# 0 is ready, 1 maintenance and 8 drain.
admin_state() { tell 'show servers state app' | awk '$4 == "east" { print $7 }'; }
start() {
  lines global "stats socket $T/socket level admin" defaults 'timeout connect 10m' 'timeout client 10m' 'timeout server 10m' \
    'listen app' "bind 127.0.0.1:$port1" 'balance first' "server east 127.0.0.1:$port2" "server west 127.0.0.1:$port2" \
    'frontend shop' 'mode http' "bind 127.0.0.1:$port2" >config
  spawn haproxy -db -f config
  await tell help
}
params() { lines "socket=$T/socket" server=app/east; }
absent() { echo server=app/no-such; }

case $template in
  haproxy-drain) shows_effect() { prints 8 admin_state; } ;;
  haproxy-maint) shows_effect() { prints 1 admin_state; } ;;
  haproxy-ready) shows_effect() { prints 0 admin_state; } ;;
  haproxy-weight)
    params() { lines "socket=$T/socket" weights=app/east=7; }
    absent() { echo weights=app/no-such=7; }
    shows_effect() { prints 7 east 19; } ;;
  haproxy-shift)
    # The script reads these two parameters from the variables that a coordinator sets.
    reset() { replace sh; }
    on_sh() { BATON_PARAM_REGIONS=east,west BATON_PARAM_GRACE=1 exec sh "$@"; }
    params() { lines "balancers=$T/socket" server=app/east percent=0; }
    hold() { spawn socat -u "TCP:127.0.0.1:$port1" -; await prints 1 east 5; }
    shows_effect() { prints 0,MAINT east 5,18; } ;;
esac
