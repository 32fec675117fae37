# Functions that several scripts share. `build.rs` replaces a script's line `. ./prelude.sh` with the ones that it names.
# An empty line ends each function. They share the variables of the script.
# shellcheck disable=SC2034,SC2154

as() { if [ "$(id -u)" = 0 ]; then setpriv --reuid="$owner" --regid="$owner" --init-groups -- "$@"; else "$@"; fi; }

output() { printf '%s\n' "$@" >>"$BATON_OUTPUT"; }

end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }

refuse() { echo "$1" >&2; exit 75; }

play() { ANSIBLE_STDOUT_CALLBACK=json ANSIBLE_NOCOLOR=1 ansible-playbook "$@"; }

ansible_total() { printf '%s' "$stats" | tr ',{}' '\n\n\n' | sed -n "s/^\"$1\":\([0-9]*\)$/\1/p" |
  { total=0; while read -r count; do total=$((total + count)); done; echo "$total"; }; }

rds() { aws --region "$region" rds "$@" --output text; }

send_to_rds() {
  asked=yes
  said=$(export AWS_MAX_ATTEMPTS=1; request 2>&1) || {
    echo "$said" >&2
    case $said in
      *'(Internal'* | *'(ServiceUnavailable'* | *'(5'*) ;;
      *'An error occurred ('*) exit 75 ;;
    esac
  }
}

job_error() { az rest --method get --url "$1?$api" --output tsv --query 'properties.errors[].serviceErrorDetails.message'; }

lower() { printf %s "$1" | tr A-Z, 'a-z '; }

# shellcheck disable=SC2254 # They are patterns.
matches() { for pattern in $(lower "$1"); do case $wanted in $pattern) return 0 ;; esac; done; return 1; }

cloud_sql() { gcloud sql "$@" --project "$project" --quiet; }

kube() { kubectl --context="$context" --namespace="$namespace" "$@"; }

# Not as an argument, where others could read it.
authorization() { printf 'Authorization: %s\n' "${AUTHORIZATION-}"; }

backup_info() { as pgbackrest --config="$config" --stanza="$stanza" --output=json info; }

control() { as env LC_ALL=C "$bin/pg_controldata" "$data" | sed -n "s/^$1: *//p"; }

usual_watermark() { rabbitmqctl -q ${node:+-n "$node"} eval 'application:get_env(rabbit, vm_memory_high_watermark).' | tr -d ' "{}' | sed 's/^ok,//; s/^relative,//; s/,/ /'; }

redis_at() { place=$1; shift; timeout 5 redis-cli -h "${place%:*}" -p "${place##*:}" "$@"; }

ask_haproxy() { printf '%s\n' "$1" | socat -t5 - "$at"; }
