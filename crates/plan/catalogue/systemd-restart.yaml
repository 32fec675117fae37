# Restarts a systemd unit, and waits until it is active. For a `oneshot` unit, it waits until that has finished.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      the unit is active. For a `oneshot` unit, it cannot tell.
# Ready:      the unit is loaded. Unless the agent runs as root, the step is checked in part: polkit decides only at the
#             restart.
# Undo:       none.
# Traps:      a `simple` unit is active as soon as its process starts. Add a `wait` step that checks the service itself.
# Tested:     against systemd 252.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: systemd-restart
  description: Restarts a systemd unit and waits until it is active.
spec:
  params:
    unit: {type: string, pattern: "[A-Za-z0-9@:_.-]+", description: "The unit."}
  idempotent: true
  strict: true
  command:
    - sh
    - -euc
    - !include systemd-restart.sh
    - systemd-restart
    - ${params.unit}
  probe:
    command:
      - sh
      - -uc
      # 3: it is not active; 4: there is no such unit, of which systemd 252 says 3.
      - !include systemd-restart.probe.sh
      - systemd-restart
      - ${params.unit}
  ready:
    command:
      - sh
      - -euc
      - !include systemd-restart.ready.sh
      - systemd-restart
      - ${params.unit}
  timeout: 3m
  estimate: 5s
