# Turns off all EC2 instances that have a tag, for `isolates`: afterwards nothing that ran on them can act.
#
# One-time Spot instances cannot be stopped, so they are terminated: AWS may do that at any time as well.
#
# Idempotent: yes: an instance that is off stays off.
# Probe:      every instance with the tag is stopped or terminated. A tag that no instance has proves nothing.
# Ready:      instances have the tag, and EC2's dry run allows the agent to stop them. If the dry run gives neither yes nor no,
#             the step is checked in part.
# Undo:       none. Start the instances yourself when the region is back.
# Traps:      run it outside of the region that it turns off.
#             Functions, containers without instances and managed databases keep running.
#             An auto-scaling group replaces the instances: suspend it first, or set it to 0.
#             An instance with stop protection, or with its root on an instance store, stays on. The step stops the others, and
#             fails.
#             The agent needs `ec2:DescribeInstances`, `ec2:StopInstances` and, for Spot instances, `ec2:TerminateInstances`.
# Tested:     with aws 1.46 against moto 5.2, and a stub that refuses as AWS does; not with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: aws-machines-off
  description: Turns off all EC2 instances with a tag, and proves that they are off.
spec:
  params:
    region: {type: string, pattern: "[a-z0-9-]+", description: "The AWS region of the instances."}
    tag: {type: string, pattern: "[^=]+=.+", description: "The tag that they have, NAME=VALUE."}
  idempotent: true
  command:
    - sh
    - -euc
    - |
      for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
      region=$1
      ec2() { aws --region "$region" ec2 "$@" --output text; }
      found=$(ec2 describe-instances --query "Reservations[].Instances[].join(':', [InstanceId, InstanceLifecycle || 'on-demand'])" \
        --filters "Name=tag:$${2%%=*},Values=$${2#*=}" Name=instance-state-name,Values=pending,running,stopping)
      case $found in '' | None) exit 0 ;; esac
      # Without --force an instance that hangs would wait for its system to end.
      stop() { ec2 stop-instances --force --instance-ids "$@" >&2; }
      ! stop $(for one in $found; do echo "$${one%%:*}"; done) || exit 0
      # One that cannot be stopped has kept all others on.
      failed=0
      for one in $found; do
        stop "$${one%%:*}" || case $one in
          *:spot) ec2 terminate-instances --instance-ids "$${one%%:*}" >&2 || failed=1 ;;
          *) failed=1 ;;
        esac
      done
      exit "$failed"
    - aws-machines-off
    - ${params.region}
    - ${params.tag}
  probe:
    command:
      - sh
      - -uc
      - |
        for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
        states=$(aws --region "$1" ec2 describe-instances --output text --query 'Reservations[].Instances[].State.Name' \
          --filters "Name=tag:$${2%%=*},Values=$${2#*=}") || exit 2
        case $states in '' | None) echo "no instance has the tag $2" >&2; exit 2 ;; esac
        for state in $states; do
          case $state in stopped | terminated) ;; *) exit 1 ;; esac
        done
      - aws-machines-off
      - ${params.region}
      - ${params.tag}
  retry: {attempts: 3, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - |
        for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
        found=$(aws --region "$1" ec2 describe-instances --query 'Reservations[].Instances[].InstanceId' --output text \
          --filters "Name=tag:$${2%%=*},Values=$${2#*=}")
        case $found in '' | None) echo "no instance has the tag $2" >&2; exit 1 ;; esac
        case $(aws --region "$1" ec2 stop-instances --dry-run --instance-ids $found 2>&1) in
          *'(DryRunOperation)'*) ;;
          *'(UnauthorizedOperation)'*) echo "the agent lacks ec2:StopInstances for the instances with the tag $2" >&2; exit 1 ;;
          *) echo baton_checked=part >>"$BATON_OUTPUT" ;;
        esac
      - aws-machines-off
      - ${params.region}
      - ${params.tag}
  timeout: 5m
  estimate: 30s
