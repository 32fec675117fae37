# Says what an Ansible playbook would change, and changes nothing (check mode). A `gate` after it can hold the run:
#
#     - name: settled
#       needs: [look]
#       gate: steps.look.outputs.changed == "0"
#
# Idempotent: yes, check mode changes nothing.
# Probe:      none is needed.
# Ready:      the playbook passes Ansible's syntax check. The step is checked in part: no host is contacted.
# Undo:       none is needed.
# Traps:      Ansible skips `command`, `shell` and `uri` tasks, so tasks that need their results can fail.
#             A task with `check_mode: false` really runs.
#             The exit codes are those of the template `ansible-playbook`.
# Tested:     against ansible-core 2.14 and 2.19.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: ansible-check
  description: Says what an Ansible playbook would change.
spec:
  params:
    playbook: {type: string, pattern: "/.+", description: "The playbook."}
    inventory: {type: string, description: "The inventory."}
    extra-vars: {type: string, default: "{}", description: "Variables as JSON."}
    limit: {type: string, default: all, description: "The hosts."}
  outputs:
    ok: Tasks that were ok.
    changed: Tasks that would change something.
    failures: Tasks that failed.
    unreachable: Hosts that could not be reached.
  idempotent: true
  command:
    - sh
    - -uc
    - |
      play() { ANSIBLE_STDOUT_CALLBACK=json ANSIBLE_NOCOLOR=1 ansible-playbook "$@"; }
      nothing() { echo "$1" >&2; exit 75; }
      said=$(play --check -i "$2" -e "$3" -l "$4" "$1")
      status=$?
      printf '%s\n' "$said"
      # The last object of the answer holds, for each host, the counts.
      stats=$(printf '%s' "$said" | tr -d ' \n' | sed -n 's/.*"stats":{\(".*\)}.*/\1/p')
      if [ -z "$stats" ]; then
        [ "$status" != 0 ] || nothing "no host was found"
        play --syntax-check -i "$2" -e "$3" -l "$4" "$1" >/dev/null 2>&1 ||
          nothing "the playbook, the inventory or the variables cannot be read"
        exit "$status"
      fi
      sum() { printf '%s' "$stats" | tr ',{}' '\n\n\n' | sed -n "s/^\"$1\":\([0-9]*\)$/\1/p" |
        { total=0; while read -r count; do total=$((total + count)); done; echo "$total"; }; }
      for key in ok changed failures unreachable; do echo "$key=$(sum "$key")" >>"$BATON_OUTPUT"; done
      exit "$status"
    - ansible-check
    - ${params.playbook}
    - ${params.inventory}
    - ${params.extra-vars}
    - ${params.limit}
  noEffect: [75]
  ready:
    command:
      - sh
      - -euc
      - |
        ansible-playbook --syntax-check --inventory "$2" --extra-vars "$3" "$1"
        echo baton_checked=part >>"$BATON_OUTPUT"
      - ansible-check
      - ${params.playbook}
      - ${params.inventory}
      - ${params.extra-vars}
  timeout: 1h
  estimate: 1m
  # It changes nothing that would stay.
  undo: {noop: {}}
