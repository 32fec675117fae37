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
      - !include leave.drill.sh
      - steady
      - "<<balancers>>"
      - "<<backend>>"
      - "<<regions>>"
