# Converges a node with Chef, once, with a run list of its own.
#
# Idempotent: as far as the recipes are. Strict: two runs on one node wait for each other's lock.
# Probe:      none: a second run says `0/… resources updated`.
# Ready:      Chef is installed. The step is checked in part: only a run shows which rights the recipes need.
# Undo:       none: write a recipe that takes it back.
# Traps:      a recipe may restart the node (exit 35). Where it asked for that at the end of the run, the run list is through: the step is
#             done, its output `restarts` is `true`, and what follows should wait for the node. Where it restarts at once, and after 37,
#             another attempt goes on. 213 says that Chef replaced itself and has to be started again.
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
    - |
      said=$(chef-client --once --no-fork --no-color --environment "$2" --override-runlist "$1")
      status=$?
      printf '%s\n' "$said"
      printf '%s\n' "$said" | sed -n 's/.*, \([0-9]*\)\/[0-9]* resources updated.*/updated=\1/p' | tail -n 1 >>"$BATON_OUTPUT"
      if [ "$status" = 35 ] && ! printf '%s\n' "$said" | grep -qi 'rebooting .*system immediately'; then
        echo restarts=true >>"$BATON_OUTPUT"
        exit 0
      fi
      exit "$status"
    - chef-converge
    - ${params.run-list}
    - ${params.environment}
  retry: {attempts: 3, backoff: 30s, maxBackoff: 2m}
  ready:
    command: [chef-client, --version]
  timeout: 1h
  estimate: 2m
