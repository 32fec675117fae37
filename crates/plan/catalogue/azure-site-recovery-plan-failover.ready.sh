for value; do case $value in *[\"\'\\?#]* | */../*) echo "$value has a character that is special to a URL or JSON" >&2; exit 75 ;; esac; done
action=Microsoft.RecoveryServices/vaults/replicationRecoveryPlans/$2Failover/action
az rest --method get --url "$1?api-version=2025-01-01" --output none
roles=$(az rest --method get --url "$1/providers/Microsoft.Authorization/permissions?api-version=2022-04-01" --output tsv \
  --query "value[].join(';', [join(',', actions), join(',', notActions)])") || { echo baton_checked=part >>"$BATON_OUTPUT"; exit; }
. ./prelude.sh
wanted=$(lower "$action")
for role in $roles; do
  if matches "${role%;*}" && ! matches "${role#*;}"; then exit 0; fi
done
echo "the agent lacks $action" >&2
exit 1
