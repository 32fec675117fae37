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
    - |
      systemctl restart -- "$1"
      # A `oneshot` that is done is active only with RemainAfterExit; its restart has waited for it.
      systemctl is-active --quiet -- "$1" ||
        [ "$(systemctl show -p Type -p Result -- "$1" | sort | tr '\n' ' ')" = "Result=success Type=oneshot " ]
    - systemd-restart
    - ${params.unit}
  probe:
    command:
      - sh
      - -uc
      # 3: it is not active; 4: there is no such unit, of which systemd 252 says 3.
      - |
        systemctl is-active --quiet -- "$1"
        case $? in
          0) ;;
          3) systemctl show -p Type -- "$1" | grep -qx Type=oneshot && exit 2; exit 1 ;;
          *) exit 2 ;;
        esac
      - systemd-restart
      - ${params.unit}
  ready:
    command:
      - sh
      - -euc
      - |
        state=$(systemctl show --property=LoadState --value -- "$1")
        [ "$state" = loaded ] || { echo "the unit $1 is $state" >&2; exit 1; }
        [ "$(id -u)" = 0 ] || echo baton_checked=part >>"$BATON_OUTPUT"
      - systemd-restart
      - ${params.unit}
  timeout: 3m
  estimate: 5s
