# The local host, under Ansible.
needs=ansible-playbook

start() {
  echo 'near ansible_connection=local' >hosts
  echo "[{hosts: all, gather_facts: false, tasks: [{raw: 'echo >>$T/effects'}]}]" >play.yaml
  replace ansible-playbook
}
on_ansible() { HOME=$T exec ansible-playbook "$@"; }
params() { lines "playbook=$T/play.yaml" "inventory=$T/hosts"; }
absent() { echo limit=no-such; }
