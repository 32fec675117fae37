. ./prelude.sh
regions=$3
for one in $(echo "$1" | tr , ' '); do
  each_server "$one" "$2" '
    region == ENVIRON["BATON_REGION"] { print out || !weight ? "out" : weight == full ? "full" : "part", at }
    serves { has_server = 1 }
    END { if (!has_server) print "empty", at }'
done | awk '
  $1 == "empty" { empty = $2; next }
  { count[$1]++; all++ }
  $1 == "part" { is_partial[$2] = 1 }
  $1 == "full" { is_full[$2] = 1 }
  END {
    if (all && count["out"] == all) exit 1
    if (empty) { print "no server takes traffic at " empty; exit 2 }
    for (at in is_partial) if (!(at in is_full)) { print "the region gets only a part of its traffic at " at; exit 2 }
    if (count["full"]) exit 0
    print "no balancer lists a server of the region"
    exit 2
  }' || exit
# No drain helps if all regions fail alike, so no trigger would call a person.
for one in $(echo "$1" | tr , ' '); do counter_growth "$one" "$2" 1 & done | awk '
  { all[$1] += $2; bad[$1] += $3; failed += $3 }
  END {
    for (region in all) if (2 * bad[region] < all[region]) exit 0
    if (failed) { print "most requests fail in every region"; exit 2 }
  }'
