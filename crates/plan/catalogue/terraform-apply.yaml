# Applies a saved Terraform plan (`terraform plan -out=FILE`), so that only reviewed changes are made.
#
# Idempotent: no. Once the state has changed, Terraform refuses the plan: "Saved plan is stale".
# Probe:      `FILE.applied` records that this plan was applied completely. It never says no. If the step is in doubt, a part
#             may be applied: run `terraform plan` with the same variables and targets to see what is left.
# Ready:      Terraform starts in the directory. The step is checked in part: the providers' rights are not tested.
# Undo:       none. To go back, review and apply another plan.
# Traps:      the step waits up to `lock` for the state's lock. Providers read their secrets from the agent's environment.
# Tested:     against Terraform 1.15 and OpenTofu 1.11.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: terraform-apply
  description: Applies a saved Terraform plan, exactly once.
spec:
  params:
    dir: {type: string, pattern: "/.+", description: "The configuration's directory, initialised."}
    plan: {type: string, description: "The saved plan's file."}
    lock: {type: duration, default: 1m, description: "How long the state's lock is waited for."}
  idempotent: false
  command:
    - sh
    - -euc
    - !include terraform-apply.sh
    - terraform-apply
    - ${params.dir}
    - ${params.plan}
    - ${params.lock}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - !include terraform-apply.probe.sh
      - terraform-apply
      - ${params.dir}
      - ${params.plan}
    timeout: 5m
  ready:
    command: [terraform, "-chdir=${params.dir}", version]
  timeout: 1h
  estimate: 5m
