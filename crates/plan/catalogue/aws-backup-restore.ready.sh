. ./prelude.sh
region=$1 point=$2
backup() { aws --region "$region" backup "$@" --output text; }
backup list-restore-jobs --by-created-after "$(date -u +%FT%TZ)" >/dev/null
output baton_checked=part
# The ARN does not name its vault, and the restore itself needs no right to search for it.
vaults=$(backup list-backup-vaults --query 'BackupVaultList[].BackupVaultName') || exit 0
[ "$(echo "$vaults" | wc -w)" -le 5 ] || exit 0
for vault in $vaults; do
  case $(backup describe-recovery-point --backup-vault-name="$vault" --recovery-point-arn "$point" 2>&1) in
    *'(ResourceNotFoundException)'*) ;;
    *) exit 0 ;;
  esac
done
[ "$(backup list-backup-vaults --by-shared --query 'length(BackupVaultList)')" != 0 ] || refuse "no vault in $region has $point"
