ansible-playbook --syntax-check --inventory "$2" --extra-vars "$3" "$1"
echo baton_checked=part >>"$BATON_OUTPUT"
