# One run spans each event. Its steps append to a file, so a repeated one shows there.
apiVersion: baton/v1
kind: Plan
metadata: {name: ledger, owner: sre, description: Write two lines that must not be written twice.}
spec:
  defaults: {region: north, timeout: 10m}
  steps:
    - name: open
      idempotent: false
      command: echo "$BATON_RUN open" >> ledger; until test -e "$BATON_RUN.go"; do sleep 0.2; done
      probe: {command: grep -x "$BATON_RUN open" ledger}
    - name: close
      needs: [open]
      idempotent: false
      command: echo "$BATON_RUN close" >> ledger
      probe: {command: grep -x "$BATON_RUN close" ledger}
