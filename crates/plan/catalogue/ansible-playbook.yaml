# Runs an Ansible playbook, and counts its changes. This example runs it on two hosts at a time:
#
#     - name: configure
#       region: ${params.to}
#       uses: ansible-playbook
#       with: {playbook: /srv/shop.yaml, inventory: /srv/hosts, limit: "${item}"}
#       forEach: {items: [app-1, app-2, app-3], parallel: 2}
#
# Idempotent: only if the playbook is: check its `command` and `shell` tasks. It is repeated only once the earlier attempt
#             cannot act (`strict: true`).
# Probe:      none. Run it again: `changed=0` means that everything was done.
# Ready:      the playbook passes Ansible's syntax check. The step is checked in part: no host is contacted.
# Undo:       none. Write a playbook that reverts the changes.
# Traps:      exit 75: nothing was done. No host matched, or the playbook, the inventory or the variables cannot be read.
#             Exit 4 with counts: some hosts were unreachable, and others may have changed.
#             Exit 4 without counts: an included file cannot be read, and the tasks before it have run.
#             Ansible evaluates `{{ … }}` in `extra-vars`, so pass no text from an alert there.
#             Removing a replica from a list does not delete it. Check mode fails with `uri` and `until`.
#             The host needs the collection ansible.posix. It comes with the package `ansible`, but not with `ansible-core`.
# Tested:     against ansible-core 2.14 and 2.19.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: ansible-playbook
  description: Runs an Ansible playbook and counts what it changed.
spec:
  params:
    playbook: {type: string, pattern: "/.+", description: "The playbook."}
    inventory: {type: string, description: "The inventory."}
    extra-vars: {type: string, default: "{}", description: "Variables as JSON."}
    limit: {type: string, default: all, description: "The hosts."}
  outputs:
    ok: Tasks that were ok.
    changed: Tasks that changed something.
    failures: Tasks that failed.
    unreachable: Hosts that could not be reached.
  idempotent: true
  strict: true
  command:
    - sh
    - -uc
    - !include ansible-playbook.sh
    - ansible-playbook
    - ${params.playbook}
    - ${params.inventory}
    - ${params.extra-vars}
    - ${params.limit}
  noEffect: [75]
  ready:
    command:
      - sh
      - -euc
      - !include ansible-playbook.ready.sh
      - ansible-playbook
      - ${params.playbook}
      - ${params.inventory}
      - ${params.extra-vars}
  timeout: 1h
  estimate: 1m
