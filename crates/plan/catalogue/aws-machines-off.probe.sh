for value; do case $value in *[,*?]*) echo "$value could match more than one tag" >&2; exit 75 ;; esac; done
states=$(aws --region "$1" ec2 describe-instances --output text --query 'Reservations[].Instances[].State.Name' \
  --filters "Name=tag:${2%%=*},Values=${2#*=}") || exit 2
case $states in '' | None) echo "no instance has the tag $2" >&2; exit 2 ;; esac
for state in $states; do
  case $state in stopped | terminated) ;; *) exit 1 ;; esac
done
