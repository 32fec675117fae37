# Delays the packets that arrive from some addresses. Only in drills, with `lasts`, on agents that permit `slow`.
#
# Idempotent: no. Baton never injects a fault twice by itself.
# Probe:      none.
# Undo:       none is needed. The kernel removes the rules with the step's process.
# Traps:      needs CAP_NET_ADMIN and Linux 5.12. Packets that are waiting when the fault ends are lost. Traffic with a coordinator is not delayed.
# Tested:     on Linux, between network namespaces.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: fault-slow
  description: Delays the packets that arrive from some addresses.
spec:
  params:
    to: {type: string, description: "Addresses or networks, separated by commas, such as `10.0.1.0/24`."}
    port: {type: string, default: "", pattern: "[0-9]{0,5}", description: "A TCP or UDP port at either end; empty means all traffic."}
    delay: {type: duration, min: 1ms, max: 1m, description: "How much longer each round trip takes."}
  idempotent: false
  fault: {kind: slow, to: "${params.to}", port: "${params.port}", delay: "${params.delay}"}
  timeout: 20s
  estimate: 1s
