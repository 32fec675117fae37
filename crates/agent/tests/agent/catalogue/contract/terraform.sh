# Terraform with one resource, which a provisioner creates.
needs=terraform
export CHECKPOINT_DISABLE=1

start() {
  lines 'resource "terraform_data" "a" {' '  provisioner "local-exec" { command = "sh call provision" }' '}' >main.tf
  terraform plan -input=false -out=saved
  replace terraform
}
reset() { rm -f saved.applied terraform.tfstate* .terraform.tfstate.lock.info; }
absent() { echo "dir=$T/no-such"; }
params() { lines "dir=$T" plan=saved; }
provision() {
  echo >>effects
  case $fault in KilledPending) await_kill ;; FailsLate) lines "" " the zone is full"; exit 1 ;; esac
}
on_terraform() { if [ "$2" = apply ]; then intercept terraform "$@"; else terraform "$@"; fi; }
