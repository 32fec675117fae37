# Starts a test copy of a protected item of Azure Site Recovery in another network, and waits until it exists. The real machine
# and its replication are not touched.
#
# Idempotent: no. An item can have one test at a time. If one is running or done already, the step starts no other one.
# Probe:      the copy exists. It never says no, because a request can be accepted long before it shows. If the step is in
#             doubt, check the vault's jobs in Azure.
# Ready:      the item exists, and a role of the agent allows the failover. Deny assignments are not checked. If Azure does not
#             list the roles' rights, the step is checked in part.
# Undo:       removes the copy. After a drill, inspect the copy and then use `baton run undo`.
# Traps:      the copy behaves like the real machine, so choose a network that cannot reach production.
#             Until the copy is removed, it costs money and Azure refuses another test.
# Tested:     with a stub of `az` that follows Azure's API specification; not with Azure. Includes kills before and after the
#             request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: azure-site-recovery-test-failover
  description: Starts a copy of a protected item of Azure Site Recovery in a test network.
spec:
  params:
    item: {type: string, pattern: "/[Ss]ubscriptions/.+", description: "The id of the replication protected item."}
    network: {type: string, pattern: "/[Ss]ubscriptions/[^\"\\\\]+", description: "The id of the virtual network for the copy."}
    provider: {type: string, pattern: "[A-Za-z0-9]+", default: A2A, description: "The replication provider's `instanceType`."}
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two polls."}
  outputs:
    state: The state of the test.
  idempotent: false
  command:
    - sh
    - -euc
    - !include azure-site-recovery-test-failover.sh
    - azure-site-recovery-test-failover
    - ${params.item}
    - ${params.network}
    - ${params.provider}
    - ${params.poll}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - !include azure-site-recovery-test-failover.probe.sh
      - azure-site-recovery-test-failover
      - ${params.item}
    timeout: 1m
  ready:
    command:
      - sh
      - -feuc
      - !include azure-site-recovery-test-failover.ready.sh
      - azure-site-recovery-test-failover
      - ${params.item}
  timeout: 2h
  estimate: 15m
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include azure-site-recovery-test-failover.undo.sh
      - azure-site-recovery-test-failover
      - ${params.item}
      - ${params.poll}
    timeout: 1h
