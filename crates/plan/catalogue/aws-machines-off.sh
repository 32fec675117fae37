for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
. ./prelude.sh
region=$1
ec2() { aws --region "$region" ec2 "$@" --output text; }
found=$(ec2 describe-instances --query "Reservations[].Instances[].join(':', [InstanceId, InstanceLifecycle || 'on-demand'])" \
  --filters "Name=tag:${2%%=*},Values=${2#*=}" Name=instance-state-name,Values=pending,running,stopping)
# Otherwise EC2 first waits for the system to shut down. Older versions of `aws` lack the first option.
stop() { ec2 stop-instances --skip-os-shutdown --force --instance-ids "$@" >&2 || ec2 stop-instances --force --instance-ids "$@" >&2; }
failed=0
# shellcheck disable=SC2046 # Each word is an argument.
if [ -n "${found#None}" ] && ! stop $(for one in $found; do echo "${one%%:*}"; done); then
  # One that cannot be stopped has kept all others on.
  for one in $found; do
    stop "${one%%:*}" || case $one in
      *:spot) ec2 terminate-instances --instance-ids "${one%%:*}" >&2 || failed=1 ;;
      *) failed=1 ;;
    esac
  done
fi
[ "$failed" = 0 ] || exit 1
until are_instances_off "$1" "$2"; do sleep 2; done
