# Checks that a stanza's archive and repository work: it forces a switch of the log and waits until that has arrived.
#
# Idempotent: yes.
# Probe:      none is needed.
# Ready:      the repository can be read. The step is checked in part: only a write shows that it can be written.
# Undo:       none is needed.
# Traps:      it needs a primary that answers; run it as a preflight, not in the middle of an outage.
# Tested:     against pgBackRest 2.45.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: pgbackrest-check
  description: Checks that a pgBackRest stanza's archive and repository work.
spec:
  params:
    stanza: {type: string, pattern: "[A-Za-z0-9_-]+", description: "The stanza."}
    config: {type: string, default: /etc/pgbackrest.conf, description: "The configuration file."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  idempotent: true
  command:
    - sh
    - -euc
    - !include pgbackrest-check.sh
    - pgbackrest-check
    - ${params.stanza}
    - ${params.config}
    - ${params.user}
  ready:
    command:
      - sh
      - -euc
      - !include pgbackrest-check.ready.sh
      - pgbackrest-check
      - ${params.stanza}
      - ${params.config}
      - ${params.user}
  timeout: 5m
  estimate: 2s
