repository=$1 tool=$2 tag=$3 config=$4 owner=$5 verify=$6 host=$7 path=$8
. ./prelude.sh
now=$(date +%s%3N) lacks=false
latest=$((now + 2000))
if [ "$tool" = restic ]; then
  read_only() { restic -r "$repository" --no-lock --no-cache "$@"; }
  list=$(read_only snapshots --json ${tag:+--tag "$tag"} ${host:+--host "$host"} ${path:+--path "$path"})
  list=$(printf %s "$list" | sed 's/{"time":/\n&/g' | sed 1d)
  times=$(printf %s "$list" | cut -d '"' -f 4 | date -f - +%s%3N)
  # For each host and its paths: the time and the id of the newest snapshot, and the ids of the previous and the first one.
  sources=$(printf '%s\n' "$times" -- "$list" | awk -v latest="$latest" '
    function field(pattern) { return match($0, pattern) ? substr($0, RSTART, RLENGTH) : "" }
    $0 == "--" { skip = NR; next }
    !skip { time[NR] = $0; next }
    NF && time[NR - skip] + 0 <= latest + 0 {
      print time[NR - skip], substr(field("\"short_id\":\"[0-9a-f]*"), 13), field("\"hostname\":\"[^\"]*") field("\"paths\":[^]]*")
    }' | sort -n | awk '{ at = $1; id = $2; $1 = $2 = ""; if (!($0 in first)) first[$0] = last[$0] = id
      row[$0] = at " " id " " last[$0] " " first[$0]; last[$0] = id } END { for (source in row) print row[source] }' | sort -n)
  newest=${sources%% *}
  [ -n "$tag" ] || while read -r _ id previous first; do
    for earlier in $(printf '%s\n' "$previous" "$first" | uniq); do
      [ "$earlier" != "$id" ] || continue
      changes=$(read_only diff "$earlier" "$id" </dev/null) || lacks=true
      ! printf %s "$changes" | grep -q '^- ' || lacks=true
    done
  done <<END
$sources
END
  check="restic -r $repository check"
  # After it has reported a missing file, restic tries to read that file for most of a minute.
  is_intact() {
    restic -r "$repository" --no-lock --no-cache check 2>&1 | while read -r line || exit 1; do
      printf '%s\n' "$line" >&2
      case $line in *': does not exist') exit 1 ;; 'no errors were found') exit 0 ;; esac
    done
  }
else
  list=$(as pgbackrest --config="$config" --stanza="$repository" --output=json info)
  newest=$(printf %s "$list" | grep -o '"timestamp":{"start":[0-9]*' | sed 's/.*://; s/$/000/' | awk -v latest="$latest" '$0 + 0 <= latest + 0' | sort -n | tail -n 1)
  check="pgbackrest --config=$config --stanza=$repository --output=text verify"
  # It exits with 0 even if it finds damage.
  is_intact() {
    result=$(as pgbackrest --config="$config" --stanza="$repository" --output=text --log-level-file=off verify) &&
      ! printf %s "$result" | grep -q 'status: error'
  }
fi
[ -n "$newest" ] || { echo "$repository has no complete backup" >&2; exit 1; }
output "behind_ms=$((now > newest ? now - newest : 0))"
if [ "$verify" != false ] && ! is_intact; then
  output "problem=the repository is damaged" "next=$check"
elif [ "$lacks" = true ]; then
  output "problem=its newest snapshot lacks files of an earlier one, and may be incomplete" \
    "next=tag each snapshot after restic has exited with 0, and name that tag in the parameter tag"
fi
