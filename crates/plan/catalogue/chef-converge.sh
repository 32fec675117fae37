said=$(chef-client --once --no-fork --no-color --environment "$2" --override-runlist "$1")
status=$?
printf '%s\n' "$said"
printf '%s\n' "$said" | sed -n 's/.*, \([0-9]*\)\/[0-9]* resources updated.*/updated=\1/p' | tail -n 1 >>"$BATON_OUTPUT"
if [ "$status" = 35 ] && ! printf '%s\n' "$said" | grep -qi 'rebooting .*system immediately'; then
  echo restarts=true >>"$BATON_OUTPUT"
  exit 0
fi
exit "$status"
