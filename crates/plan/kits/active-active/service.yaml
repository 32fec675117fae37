# A region is active while it gets its full share of the traffic. Baton begins no step that would leave none.
apiVersion: baton/v1
kind: Service
metadata: {name: "<<name>>", owner: "<<owner>>"}
spec:
  regions: [<<regions>>]
  active: [<<regions>>]
  limits: {atLeast: 1}
  move: "<<name>>-leave"
  join: "<<name>>-return"
  # The services that must move first, such as its database.
  needs: []
  # Finds changes by hand, and a reload that has brought a drained region back.
  # A sick region stays active. If a balancer has no healthy server left, or most requests fail in every region,
  # the check gives no answer, and Baton calls a person.
  check:
    command:
      - sh
      - -fc
      - !include service.sh
      - check
      - "<<balancers>>"
      - "<<backend>>"
      - "<<regions>>"
