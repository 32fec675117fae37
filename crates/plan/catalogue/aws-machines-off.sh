for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
region=$1
ec2() { aws --region "$region" ec2 "$@" --output text; }
found=$(ec2 describe-instances --query "Reservations[].Instances[].join(':', [InstanceId, InstanceLifecycle || 'on-demand'])" \
  --filters "Name=tag:${2%%=*},Values=${2#*=}" Name=instance-state-name,Values=pending,running,stopping)
case $found in '' | None) exit 0 ;; esac
# Without --force an instance that hangs would wait for its system to end.
stop() { ec2 stop-instances --force --instance-ids "$@" >&2; }
# shellcheck disable=SC2046 # Each word is an argument.
! stop $(for one in $found; do echo "${one%%:*}"; done) || exit 0
# One that cannot be stopped has kept all others on.
failed=0
for one in $found; do
  stop "${one%%:*}" || case $one in
    *:spot) ec2 terminate-instances --instance-ids "${one%%:*}" >&2 || failed=1 ;;
    *) failed=1 ;;
  esac
done
exit "$failed"
