. ./prelude.sh
regions=$4
now=$(kubectl --context="$BATON_REGION" --namespace="$2" get "$BATON_PARAM_WORKLOAD" -o 'jsonpath={.spec.replicas}')
for one in $(echo "$BATON_PARAM_BALANCERS" | tr , ' '); do
  each_server "$one" "$3" '
    region == ENVIRON["BATON_REGION"] { own += full; next }
    serves && region != ENVIRON["BATON_PARAM_WITHOUT"] { others += full }
    END { print own + 0, own + others, peak_rate + 0 }' || true
done | awk -v each="$BATON_PARAM_PER_REPLICA" -v now="$now" -v peak="$1" -v partial="$5" '
  { own += $1; all += $2; highest += $3 }
  END {
    if (!own) { print "no balancer answers with a server of " ENVIRON["BATON_REGION"] >"/dev/stderr"; exit 1 }
    if (partial == "true") {
      warning = "the peak of Prometheus (" peak ") is partial, so that of the balancers (" highest ") counts if it is higher"
      print "warning=" warning; print "warning: " warning >"/dev/stderr"
    }
    if (peak == "" || partial == "true" && highest > peak + 0) peak = highest
    exact = peak * own / all / each; replicas = int(exact) + (exact > int(exact))
    printf "peak=%s\nreplicas=%d\n", peak, (replicas > now ? replicas : now)
  }' >> "$BATON_OUTPUT"
