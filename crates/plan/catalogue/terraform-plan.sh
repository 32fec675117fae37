umask 077
status=0
# 0: nothing would change; 2: something would.
said=$(TF_IN_AUTOMATION=1 terraform -chdir="$1" plan -input=false -no-color -detailed-exitcode -lock-timeout="$3" -out="$2") || status=$?
printf '%s\n' "$said"
case $status in 0) changes=false ;; 2) changes=true ;; *) exit "$status" ;; esac
{ echo "changes=$changes"; echo "summary=$(printf '%s\n' "$said" | grep -E '^(Plan:|No changes|You can apply)' | head -n 1)"; } >>"$BATON_OUTPUT"
