. ./prelude.sh
regions=$3
for one in $(echo "$1" | tr , ' '); do
  each_server "$one" "$2" 'region == ENVIRON["BATON_REGION"] { print out || !weight ? "out" : weight == full ? "full" : "part" }'
done | awk '{ count[$1]++ } END { exit count["full"] ? 0 : NR && count["out"] == NR ? 1 : 2 }'
