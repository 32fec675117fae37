# Turns off machines by their management controllers, and waits until they are off. It suits `isolates` and `deactivates`.
#
# Idempotent: yes: a machine that is off stays off.
# Probe:      every controller says that its machine is off. One that does not answer proves nothing.
# Ready:      every controller accepts the user as an administrator.
# Undo:       none. Turn the machines on yourself when the region is back.
# Traps:      the controllers must stay reachable when the region is not, for example over a separate management network.
#             List every machine that could still act. Set IPMI_PASSWORD in the agent's environment.
#             A controller's refusal is ignored if its machine is off already.
# Tested:     with ipmitool 1.8.19 against the simulator of OpenIPMI 2.0.33.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: ipmi-machines-off
  description: Turns off machines by IPMI, and proves that they are off.
spec:
  params:
    controllers: {type: list, description: "The addresses of the management controllers."}
    user: {type: string, description: "The user at the controllers."}
  idempotent: true
  command:
    - sh
    - -fuc
    - !include ipmi-machines-off.sh
    - ipmi-machines-off
    - ${params.controllers}
    - ${params.user}
  probe:
    command:
      - sh
      - -fuc
      - !include ipmi-machines-off.probe.sh
      - ipmi-machines-off
      - ${params.controllers}
      - ${params.user}
  retry: {attempts: 3, backoff: 2s, maxBackoff: 10s}
  ready:
    command:
      - sh
      - -feuc
      - !include ipmi-machines-off.ready.sh
      - ipmi-machines-off
      - ${params.controllers}
      - ${params.user}
  timeout: 2m
  estimate: 10s
