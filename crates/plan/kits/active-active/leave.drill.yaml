# Takes the regions out in turn, with real traffic, and brings them back. Add the dates without drills as `except: [2027-12-24]`.
apiVersion: baton/v1
kind: Drill
metadata: {name: "<<name>>-weekly", owner: "<<owner>>"}
spec:
  plan: "<<name>>-leave"
  params: {from: {oneOf: [<<regions>>]}}
  schedule: {days: [tuesday], at: "10:00"}
  except: []
  afterwards: undo
  steady:
    region: ${params.from}
    # Before the drill, all regions take traffic at every balancer. Afterwards, all others do.
    command:
      - sh
      - -fc
      - |
        for balancer in $(echo "$1" | tr , ' '); do
          said=$(echo "show servers state $2" | socat -t3 -T3 - "TCP:$balancer,connect-timeout=3")
          for region in $(echo "$3" | tr , ' '); do
            # Columns 6 and 7: operational state, administrative state.
            [ "$region/$BATON_STEP" = "$BATON_REGION/steady-after" ] ||
              echo "$said" | awk -v region="$region" '$4 == region && $6 == 2 && $7 % 4 == 0 && $7 < 8 { found = 1 } END { exit !found }' ||
              { echo "$region takes no traffic at $balancer" >&2; exit 1; }
          done
        done
      - steady
      - "<<balancers>>"
      - "<<backend>>"
      - "<<regions>>"
