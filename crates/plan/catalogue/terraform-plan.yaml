# Has Terraform plan what it would change, and saves the plan for `terraform-apply`: people review exactly what is applied.
#
#     - {name: plan, region: "${params.to}", uses: terraform-plan, with: {dir: /srv/shop, plan: saved}}
#     - {name: reviewed, needs: [plan], when: steps.plan.outputs.changes == "true", approval: {}}
#     - name: apply
#       needs: [plan, reviewed]
#       when: steps.plan.outputs.changes == "true"
#       region: ${params.to}
#       uses: terraform-apply
#       with: {dir: /srv/shop, plan: saved}
#
# Idempotent: yes: it changes no infrastructure, and replaces the saved plan.
# Probe:      none is needed.
# Ready:      Terraform starts in the directory. The step is checked in part: the providers' rights are not tested.
# Undo:       none is needed. The file stays, and becomes stale once the state changes.
# Traps:      a saved plan contains secrets of the state in plain text. It is on one agent's host: choose the same `agent` for both steps.
# Tested:     against Terraform 1.15.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: terraform-plan
  description: Saves what Terraform would change, for a review.
spec:
  params:
    dir: {type: string, pattern: "/.+", description: "The configuration's directory, initialised."}
    plan: {type: string, description: "The file for the plan."}
    lock: {type: duration, default: 1m, description: "How long the state's lock is waited for."}
  outputs:
    changes: "`true` if there is something to apply, else `false`."
    summary: What would be added, changed and destroyed.
  idempotent: true
  command:
    - sh
    - -euc
    - !include terraform-plan.sh
    - terraform-plan
    - ${params.dir}
    - ${params.plan}
    - ${params.lock}
  ready:
    command: [terraform, "-chdir=${params.dir}", version]
  timeout: 1h
  estimate: 1m
  # It changes nothing that would stay.
  undo: {noop: {}}
