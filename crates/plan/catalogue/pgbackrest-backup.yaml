# Makes a backup that carries the run's id as an annotation (`run-id`), so that it can be found again.
#
# Idempotent: no: a repeated step makes a second backup.
# Probe:      the repository has a backup with this run's id. The step is in doubt if that backup has errors, if a backup is
#             still running, or if the repository cannot be read. Check `pgbackrest info` then.
# Ready:      the repository can be read. The step is checked in part: only a write shows that it can be written.
# Undo:       expires this run's backup. It fails if a later backup depends on it, or if it is the only full backup (exit 104).
# Traps:      exit 50: another backup or expiry holds the lock. Exit 58: the server was just promoted, and needs
#             `postgres-checkpoint` first. In both cases nothing happened, and the step is retried.
#             If only the expiry of old backups fails, the step succeeds.
# Tested:     against pgBackRest 2.45.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: pgbackrest-backup
  description: Makes a pgBackRest backup, once for each run, annotated with its id.
spec:
  params:
    stanza: {type: string, pattern: "[A-Za-z0-9_-]+", description: "The stanza."}
    config: {type: string, default: /etc/pgbackrest.conf, description: "The configuration file."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
    type: {type: string, enum: [full, diff, incr], default: incr, description: "The type of the backup."}
  outputs:
    label: The backup's label.
  idempotent: false
  command:
    - sh
    - -euc
    - |
      as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
      stanza=$1 config=$2 user=$3 type=$4
      info() { as pgbackrest --config="$config" --stanza="$stanza" --output=json info; }
      # An annotation stands before its own backup's label, and nowhere else.
      own() { printf '%s' "$1" | sed 's/"label":"[^"]*"/&\n/g' | grep -F "\"run-id\":\"$BATON_RUN\"" | sed -n 's/.*"label":"\([^"]*\)"$/\1/p'; }
      before=$(info) status=0
      as pgbackrest --config="$config" --stanza="$stanza" --type="$type" --annotation="run-id=$BATON_RUN" backup || status=$?
      # Without an answer nothing proves that nothing happened, whatever the exit code says.
      after=$(info) || { [ "$status" = 0 ] || exit 1; exit 0; }
      [ "$status" = 0 ] || [ "$(own "$after")" != "$(own "$before")" ] || exit "$status"
      echo "label=$(own "$after" | tail -n 1)" >>"$BATON_OUTPUT"
    - pgbackrest-backup
    - ${params.stanza}
    - ${params.config}
    - ${params.user}
    - ${params.type}
  noEffect: [50, 58]
  probe:
    command:
      - sh
      - -uc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        stanza=$1 config=$2 user=$3
        info=$(as pgbackrest --config="$config" --stanza="$stanza" --output=json info) || exit 2
        found=$(printf '%s' "$info" | sed 's/"label":"[^"]*"/&\n/g' | grep -F "\"run-id\":\"$BATON_RUN\"") || {
          # pgBackRest exits with 0 even if it cannot read the repository. Code 2 means that it has no backups.
          case $info in *'"held":true'*) ;; *'"status":{"code":'[02]',"lock"'*) exit 1 ;; esac
          exit 2
        }
        # One that was made and has errors did happen, and is not what was wanted.
        printf '%s' "$found" | grep -qF '"error":false' || exit 2
      - pgbackrest-backup
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
    timeout: 1m
  retry: {attempts: 6, backoff: 2s, maxBackoff: 1m}
  ready:
    command:
      - sh
      - -euc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        user=$3
        info=$(as pgbackrest --config="$2" --stanza="$1" info)
        case $info in *'status: ok'* | *'no valid backups'*) ;; *) echo $info >&2; exit 1 ;; esac
        echo baton_checked=part >>"$BATON_OUTPUT"
      - pgbackrest-backup
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
  timeout: 6h
  estimate: 5m
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - |
        as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$user" --regid="$user" --init-groups -- "$@"; else "$@"; fi; }
        stanza=$1 config=$2 user=$3
        info() { as pgbackrest --config="$config" --stanza="$stanza" --output=json info; }
        all=$(info)
        # The newest first: it may build upon another of this run.
        for label in $(printf '%s' "$all" | sed 's/"label":"[^"]*"/&\n/g' | grep -F "\"run-id\":\"$BATON_RUN\"" |
          sed -n 's/.*"label":"\([^"]*\)"$/\1/p' | sort -r); do
          all=$(info)
          case $all in *"\"prior\":\"$label\""*)
            echo "another backup builds upon $label, and would be deleted too; expire it by hand once neither is needed" >&2; exit 1 ;;
          esac
          as pgbackrest --config="$config" --stanza="$stanza" --set="$label" expire
        done
      - pgbackrest-backup
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
    timeout: 10m
