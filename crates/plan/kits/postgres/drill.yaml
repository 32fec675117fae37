# Promotes a throwaway copy of the standby each week, and writes to it. Both servers keep running.
#
#   baton drill run <<name>>-drill
apiVersion: baton/v1
kind: Drill
metadata: {name: "<<name>>-drill", owner: "<<owner>>"}
spec:
  plan: "<<name>>-move"
  schedule: {days: [tuesday], at: "03:00"}
  # Most of this time is for the copy, which a real move does not make.
  objectives: {rto: 1h}
