for value; do case $value in -*) echo "$value would be an option of kubectl" >&2; exit 75 ;; esac; done
found=$(kubectl --context="$1" --namespace="$2" get statefulset "$3" -o \
  'jsonpath={.spec.replicas} {.status.readyReplicas}. {.metadata.generation} {.status.observedGeneration} {.spec.updateStrategy.type} {.status.currentRevision} {.status.updateRevision}') || exit 2
set -- $found
# Of no ready replicas there is no number.
[ $# = 7 ] && { [ "$1." = "$2" ] || [ "$1$2" = 0. ]; } && [ "$3" = "$4" ] && { [ "$5" = OnDelete ] || [ "$6" = "$7" ]; }
