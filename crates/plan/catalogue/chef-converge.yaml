# Runs Chef once on the agent's host, with the given run list.
#
# Idempotent: only if the recipes are. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      none. Run it again: `0/… resources updated` means that everything was done.
# Ready:      Chef is installed and, if the host has `knife`, the server does not deny that the environment exists. The step is
#             checked in part: chef-client reads its run list only in a run.
# Undo:       none. Write a recipe that reverts the changes.
# Traps:      if a recipe requests a reboot at the end of the run, the step succeeds with `restarts=true`. Later steps should
#             wait for the node.
#             After an immediate reboot (exit 35), a needed one (37) or an upgrade of Chef (213), the next attempt continues.
# Tested:     against a stub that answers as chef-client does, by its documentation.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: chef-converge
  description: Converges a node with Chef, once.
spec:
  params:
    run-list: {type: string, description: "Such as `recipe[shop::standby]`."}
    environment: {type: string, default: _default, description: "The Chef environment."}
  outputs:
    updated: How many resources were changed, where Chef says it.
    restarts: "`true` where the node restarts now."
  idempotent: true
  strict: true
  command:
    - sh
    - -uc
    - !include chef-converge.sh
    - chef-converge
    - ${params.run-list}
    - ${params.environment}
  retry: {attempts: 3, backoff: 30s, maxBackoff: 2m}
  ready:
    command:
      - sh
      - -euc
      - !include chef-converge.ready.sh
      - chef-converge
      - ${params.environment}
  timeout: 1h
  estimate: 2m
