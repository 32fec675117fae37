# Asks Terraform whether the infrastructure is as its configuration says, before anybody relies on it.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      Terraform starts in the directory. The step is checked in part: the providers' rights are not tested.
# Undo:       none is needed.
# Traps:      exit 2: there are changes; its log lists them. Exit 1: Terraform itself failed, and nobody can tell. Changes that were
#             never applied are found as well as those that somebody made by hand. `optional: true` lets the run go on with a note.
# Tested:     against Terraform 1.15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: terraform-drift
  description: Fails if the infrastructure is not as Terraform's configuration says.
spec:
  params:
    dir: {type: string, pattern: "/.+", description: "The configuration's directory, initialised."}
    lock: {type: duration, default: 1m, description: "How long the state's lock is waited for."}
  idempotent: true
  command:
    - sh
    - -euc
    - TF_IN_AUTOMATION=1 terraform -chdir="$1" plan -input=false -no-color -detailed-exitcode -lock-timeout="$2"
    - terraform-drift
    - ${params.dir}
    - ${params.lock}
  ready:
    command: [terraform, "-chdir=${params.dir}", version]
  timeout: 1h
  estimate: 1m
  # It changes nothing that would stay.
  undo: {noop: {}}
