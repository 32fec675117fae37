# Applies a plan that Terraform saved before (`terraform plan -out=FILE`), and nothing else: what is done is what was
# reviewed.
#
# Idempotent: no. Terraform itself refuses a saved plan once the state has changed ("Saved plan is stale"), so a second
#             attempt changes nothing; here that is asked after.
# Probe:      the note beside the plan's file (`FILE.applied`) that this very plan was applied to its end. Without one nobody can tell:
#             a new `terraform plan` knows neither the variables nor the targets with which the plan was saved, and a part may be
#             done. That is a person's decision.
# Ready:      Terraform starts in the directory. The step is checked in part: the providers' rights are not tested.
# Undo:       none: another plan, reviewed by people, is the way back.
# Traps:      the lock of the state is waited for, `lock` long. The provider's secrets reach it by the agent's environment.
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
    - |
      export TF_IN_AUTOMATION=1
      # Terraform looks for it from the directory.
      case $2 in /*) file=$2 ;; *) file=$1/$2 ;; esac
      [ -f "$file" ] || { echo "there is no saved plan $file" >&2; exit 75; }
      plan=$(cksum <"$file")
      terraform -chdir="$1" apply -input=false -no-color -lock-timeout="$3" "$2"
      # It is applied, whether that can be written down or not.
      (echo "$plan" >"$file.applied") || :
    - terraform-apply
    - ${params.dir}
    - ${params.plan}
    - ${params.lock}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - |
        case $2 in /*) file=$2 ;; *) file=$1/$2 ;; esac
        plan=$(cksum <"$file") && [ "$plan" = "$(cat -- "$file.applied")" ] || exit 2
      - terraform-apply
      - ${params.dir}
      - ${params.plan}
    timeout: 5m
  ready:
    command: [terraform, "-chdir=${params.dir}", version]
  timeout: 1h
  estimate: 5m
