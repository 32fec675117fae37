for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2 workload=$3 replicas=$4
# A second attempt finds the new number; the one before is kept beside the workload.
# Its name has room for 63 characters.
note=baton/before-$BATON_RUN
[ ${#BATON_RUN} -le 50 ] || note=baton/before-$(printf %s "$BATON_RUN" | cksum | tr ' ' -)
before=$(kube get "$workload" -o "go-template={{with .metadata.annotations}}{{with index . \"$note\"}}{{.}}{{end}}{{end}}")
[ -n "$before" ] || {
  before=$(kube get "$workload" -o 'jsonpath={.spec.replicas}')
  kube annotate --overwrite "$workload" "$note=$before" >/dev/null
}
echo "before=$before" >>"$BATON_OUTPUT"
kube scale "$workload" --replicas="$replicas"
# A StatefulSet whose pods are replaced by hand (`OnDelete`) has no rollout to wait for.
if [ "$(kube get "$workload" -o 'jsonpath={.spec.updateStrategy.type}')" = OnDelete ]; then
  until [ "$(kube get "$workload" -o 'jsonpath={.status.readyReplicas}')" = "${replicas#0}" ]; do sleep 2; done
else
  kube rollout status "$workload" --timeout=0
fi
