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
    - !include ansible-check.sh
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
      - !include ansible-check.ready.sh
      - ansible-check
      - ${params.playbook}
      - ${params.inventory}
      - ${params.extra-vars}
  timeout: 1h
  estimate: 1m
  # It changes nothing that would stay.
  undo: {noop: {}}
