. ./prelude.sh
data=$1 bin=$2 owner=$3
cd /
find_server
case $(cat "$data/baton.stopped-by" 2>/dev/null) in
  "$BATON_RUN running")
    # It may still be stopping, or somebody has started it, as a standby.
    [ ! -f "$data/standby.signal" ] || { shut_down 3000; abort_server; }
    release_log
    rm -f "$data/standby.signal"
    server_runs || start_server ;;
  "$BATON_RUN down") rm -f "$data/standby.signal" ;;
  *) echo "this run did not stop a primary"; exit 0 ;;
esac
rm -f "$data/baton.stopped-by"
