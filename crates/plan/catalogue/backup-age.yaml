# Measures the age of the newest complete backup of restic or pgBackRest, for a dataset. The age counts from the start of the backup.
#
# Idempotent: yes, it only reads, and takes no lock.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      `verify` runs `restic check`, which finds missing files but reads no data, or `pgbackrest verify`, which reads all of it.
#             Turn it off for a large repository, and verify that in a drill. Only a restore proves that a backup can be restored.
#             The archived log of pgBackRest is not counted, so a restore may lose less.
#             restic keeps a snapshot whose files it could not read (exit code 3), and does not mark it. Tag a snapshot only after exit
#             code 0, and name that `tag`. Without one, a snapshot that lacks files of the previous or the first one is a problem.
#             If snapshots have several hosts or paths, the one that has gone longest without a backup counts. Choose with `host` and `path`.
#             A backup from the future does not count. The age compares the clocks of the agent and of the host that made the backup.
# Tested:     against restic 0.14 and pgBackRest 2.45.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: backup-age
  description: Measures the age of the newest complete backup of restic or pgBackRest, and verifies the repository.
spec:
  params:
    repository: {type: string, description: "The repository of restic, or the stanza of pgBackRest."}
    tool: {type: string, enum: [restic, pgbackrest], default: restic, description: "The backup tool."}
    password: {type: string, default: "", description: "Where the agent reads the password of restic: `env:NAME` or `file:PATH`."}
    tag: {type: string, default: "", description: "Only snapshots of restic with this tag count."}
    host: {type: string, default: "", description: "Only snapshots of restic from this host count."}
    path: {type: string, default: "", description: "Only snapshots of restic with this path count."}
    config: {type: string, default: /etc/pgbackrest.conf, description: "The configuration file of pgBackRest."}
    user: {type: string, default: postgres, description: "The user of pgBackRest, for agents that run as root."}
    verify: {type: boolean, default: "true", description: "Whether each measurement verifies the repository."}
  outputs:
    behind_ms: The age of the newest backup.
    problem: Why the backup could not be restored.
    next: What to do about it.
  idempotent: true
  command:
    run:
      - sh
      - -euc
      - |
        repository=$1 tool=$2 tag=$3 config=$4 user=$5 verify=$6 host=$7 path=$8
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        output() { printf '%s\n' "$@" >>"$BATON_OUTPUT"; }
        now=$(date +%s%3N) lacks=false
        latest=$((now + 2000))
        if [ "$tool" = restic ]; then
          read_only() { restic -r "$repository" --no-lock --no-cache "$@"; }
          list=$(read_only snapshots --json $${tag:+--tag "$tag"} $${host:+--host "$host"} $${path:+--path "$path"})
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
          newest=$${sources%% *}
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
      - backup-age
      - ${params.repository}
      - ${params.tool}
      - ${params.tag}
      - ${params.config}
      - ${params.user}
      - ${params.verify}
      - ${params.host}
      - ${params.path}
    secrets: {RESTIC_PASSWORD: "${params.password}"}
  timeout: 1m
  estimate: 5s
  # It changes nothing that would stay.
  undo: {noop: {}}
