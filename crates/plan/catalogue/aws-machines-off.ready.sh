for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
found=$(aws --region "$1" ec2 describe-instances --query 'Reservations[].Instances[].InstanceId' --output text \
  --filters "Name=tag:${2%%=*},Values=${2#*=}")
case $found in '' | None) echo "no instance has the tag $2" >&2; exit 1 ;; esac
case $(aws --region "$1" ec2 stop-instances --dry-run --instance-ids $found 2>&1) in
  *'(DryRunOperation)'*) ;;
  *'(UnauthorizedOperation)'*) echo "the agent lacks ec2:StopInstances for the instances with the tag $2" >&2; exit 1 ;;
  *) echo baton_checked=part >>"$BATON_OUTPUT" ;;
esac
