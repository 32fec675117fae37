for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
. ./prelude.sh
context=$1 namespace=$2
workload=$4
kind=$(lower "${workload%%[./]*}")
case $kind in deploy) kind=deployment ;; sts) kind=statefulset ;; ds) kind=daemonset ;; *) kind=${kind%s} ;; esac
case $kind in '' | deployment | statefulset | daemonset) ;; *) refuse "$workload has no rollout; name a deployment, statefulset or daemonset" ;; esac
has() { printf '%s\n' "$said" | grep -q "$@"; }
if said=$(kube apply --server-side --field-manager=baton --force-conflicts="$5" --dry-run=server -o name -f "$3" 2>&1); then
  [ -z "$workload" ] || has -xF "$kind.apps/${workload#*/}" || kube get "$workload" -o name
  exit
fi
errors=$(printf '%s\n' "$said" | grep -vE '^[a-z0-9.-]+/[^ ]+$|^Warning: |^$') || errors='kubectl has failed without a message'
# A dry run creates neither the namespaces nor the kinds that the other manifests need.
for created in $(printf '%s\n' "$said" | sed -n 's|^namespace/||p'); do
  errors=$(printf '%s\n' "$errors" | sed "/namespaces \"$created\" not found/d")
done
! has ^customresourcedefinition || errors=$(printf '%s\n' "$errors" | sed '/no matches for kind/d; /ensure CRDs/d')
[ -n "$errors" ] || { output baton_checked=part; exit; }
advice=''
! has 'Apply failed with' || advice='; set `force: true`, or remove these fields from the manifests'
printf '%.500s%s\n' "$(printf '%s\n' "$errors" | sed '/^Please review/,$d' | paste -sd' ' -)" "$advice" >&2
exit 1
