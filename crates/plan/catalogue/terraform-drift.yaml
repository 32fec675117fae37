# Fails if the infrastructure differs from its Terraform configuration.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Ready:      Terraform starts in the directory. The step is checked in part: the providers' rights are not tested.
# Undo:       none is needed.
# Traps:      exit 2: there are differences, and the step's log lists them. They include changes that were never applied.
#             Exit 1: Terraform itself failed. With `optional: true`, the run continues in both cases.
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
