for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 workload=$3 replicas=$4
now=$(wanted_replicas)
# A second attempt finds the new number; the one before is kept beside the workload.
# Its name has room for 63 characters.
note=baton/before-$BATON_RUN
[ ${#BATON_RUN} -le 50 ] || note=baton/before-$(printf %s "$BATON_RUN" | cksum | tr ' ' -)
before=$(kube get "$workload" -o "go-template={{with .metadata.annotations}}{{with index . \"$note\"}}{{.}}{{end}}{{end}}")
[ -n "$before" ] || {
  before=$now
  kube annotate --overwrite "$workload" "$note=$before" >/dev/null
}
echo "before=$before" >>"$BATON_OUTPUT"
kube scale "$workload" --replicas="$replicas"
await_rollout
# A pod that is stuck on a lost node must not hold up a workload that grows.
if [ "$replicas" = 0 ] || [ "$replicas" -lt "$before" ] || [ "$replicas" -lt "$now" ]; then await_at_most_pods "$replicas"; fi
