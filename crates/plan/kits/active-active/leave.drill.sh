. ./prelude.sh
regions=$3
for one in $(echo "$1" | tr , ' '); do
  serving=$(each_server "$one" "$2" 'serves { print region }')
  for region in $(echo "$regions" | tr , ' '); do
    [ "$region/$BATON_STEP" = "$BATON_REGION/steady-after" ] || echo "$serving" | grep -qxF "$region" ||
      { echo "$region takes no traffic at $one" >&2; exit 1; }
  done
done
