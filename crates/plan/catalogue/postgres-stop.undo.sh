. ./prelude.sh
data=$1 bin=$2 owner=$3
runs() { as "$bin/pg_ctl" status -D "$data" >/dev/null; }
case $(cat "$data/baton.stopped-by" 2>/dev/null) in
  "$BATON_RUN running")
    # It may still be stopping, or somebody has started it, as a standby.
    ! runs || [ ! -f "$data/standby.signal" ] || as "$bin/pg_ctl" stop -m fast -w -t 3000 -D "$data" || ! runs
    rm -f "$data/standby.signal"
    options=$(sed 's/^[^"]*//; s/"-D" "[^"]*"//g' "$data/postmaster.opts")
    runs || as "$bin/pg_ctl" start -w -t 3000 -D "$data" -l "$data/startup.log" -o "$options" ;;
  "$BATON_RUN down") rm -f "$data/standby.signal" ;;
  *) echo "this run did not stop a primary"; exit 0 ;;
esac
rm -f "$data/baton.stopped-by"
