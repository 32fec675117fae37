# For the pictures of the console: a dataset whose copy is synchronous. Its probe only pretends to measure.
apiVersion: baton/v1
kind: Dataset
metadata: {name: mail, owner: mail}
spec:
  home: east
  objectives: {rpo: 5s}
  copies:
    west:
      by: log
      sync: true
      behind: {command: 'printf "behind_ms=3\nconfirmed=true\nsync=true\n" >> "$BATON_OUTPUT"'}
