. ./prelude.sh
said=$(play --check -i "$2" -e "$3" -l "$4" "$1")
status=$?
printf '%s\n' "$said"
# The last object of the answer holds, for each host, the counts.
stats=$(printf '%s' "$said" | tr -d ' \n' | sed -n 's/.*"stats":{\(".*\)}.*/\1/p')
if [ -z "$stats" ]; then
  [ "$status" != 0 ] || refuse "no host was found"
  play --syntax-check -i "$2" -e "$3" -l "$4" "$1" >/dev/null 2>&1 ||
    refuse "the playbook, the inventory or the variables cannot be read"
  exit "$status"
fi
for key in ok changed failures unreachable; do echo "$key=$(ansible_total "$key")" >>"$BATON_OUTPUT"; done
exit "$status"
