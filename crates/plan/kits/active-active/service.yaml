# A region is active while it gets its full share of the traffic. Baton begins no step that would leave none.
apiVersion: baton/v1
kind: Service
metadata: {name: "<<name>>", owner: "<<owner>>"}
spec:
  regions: [<<regions>>]
  active: [<<regions>>]
  limits: {atLeast: 1}
  # Finds changes by hand, and a reload that has brought a drained region back. Health does not count here.
  check:
    command:
      - sh
      - -fc
      - |
        for balancer in $(echo "$1" | tr , ' '); do
          echo "show servers state $2" | socat -t2 -T2 - "TCP:$balancer,connect-timeout=2"
        done | awk -v region="$BATON_REGION" '
          # Columns 7 to 9: administrative state, weight, configured weight.
          $4 == region { seen++; if ($7 % 4 || $7 >= 8 || $8 == 0) drained++; else if ($8 == $9) full++ }
          END { exit full ? 0 : seen && drained == seen ? 1 : 2 }'
      - check
      - "<<balancers>>"
      - "<<backend>>"
