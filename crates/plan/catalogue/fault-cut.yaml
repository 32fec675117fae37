# Cuts the traffic between the host and some addresses. Only in drills, with `lasts`, on agents that permit `cut`.
#
# Idempotent: no. Baton never injects a fault twice by itself.
# Probe:      none.
# Undo:       none is needed. The kernel removes the rules with the step's process.
# Traps:      needs CAP_NET_ADMIN and Linux 5.12. Forwarded traffic, such as that of containers, is not cut. Neither is traffic with a coordinator.
# Tested:     on Linux, between network namespaces.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: fault-cut
  description: Cuts the traffic between the host and some addresses.
spec:
  params:
    to: {type: string, description: "Addresses or networks, separated by commas, such as `10.0.1.0/24`."}
    port: {type: string, default: "", pattern: "[0-9]{0,5}", description: "A TCP or UDP port at either end; empty means all traffic."}
    how: {type: string, default: drop, enum: [drop, reject], description: "`drop` lets connections time out; `reject` resets TCP connections at once."}
  idempotent: false
  fault: {kind: cut, to: "${params.to}", port: "${params.port}", how: "${params.how}"}
  timeout: 20s
  estimate: 1s
