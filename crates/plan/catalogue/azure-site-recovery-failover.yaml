# Fails a protected item of Azure Site Recovery over, and waits until it has moved. If a failover is running or done already,
# the step starts no other one.
#
# Idempotent: no.
# Probe:      the item is active at `location`. It never says no, because a request can be accepted long before it shows. If the
#             step is in doubt, check the vault's jobs in Azure.
# Ready:      the item exists, and a role of the agent allows the failover. Deny assignments are not checked. If Azure does not
#             list the roles' rights, the step is checked in part.
# Undo:       none. To go back, reprotect the item and fail back.
# Traps:      the failover is not committed. Until you commit it, you can choose another recovery point.
#             Exit 75: nothing happened, for example because the item is not protected, or has a test failover to clean up.
#             A planned failover loses nothing, but needs both sides. Azure's documentation lists the providers that support it,
#             such as `HyperVReplicaAzure`.
#             Rehearse with `azure-site-recovery-test-failover`.
# Tested:     with a stub of `az` that follows Azure's API specification; not with Azure. Includes kills before and after the
#             request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: azure-site-recovery-failover
  description: Fails a protected item of Azure Site Recovery over, once.
spec:
  params:
    item: {type: string, pattern: "/[Ss]ubscriptions/.+", description: "The id of the replication protected item."}
    direction: {type: string, enum: [PrimaryToRecovery, RecoveryToPrimary], default: PrimaryToRecovery, description: "The direction."}
    location: {type: string, enum: [Primary, Recovery], default: Recovery, description: "Where it is active afterwards."}
    kind: {type: string, enum: [unplanned, planned], default: unplanned, description: "`planned` brings over the last changes first, so both sides must answer."}
    shutdown: {type: boolean, default: "false", description: "Whether an unplanned failover tries to shut the source down first."}
    provider: {type: string, pattern: "[A-Za-z0-9]*", default: "", description: "The replication provider's `instanceType`, where Azure wants it."}
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two polls."}
  outputs:
    state: The item's protection state afterwards.
  idempotent: false
  command:
    - sh
    - -euc
    - !include azure-site-recovery-failover.sh
    - azure-site-recovery-failover
    - ${params.item}
    - ${params.direction}
    - ${params.location}
    - ${params.poll}
    - ${params.kind}
    - ${params.shutdown}
    - ${params.provider}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - !include azure-site-recovery-failover.probe.sh
      - azure-site-recovery-failover
      - ${params.item}
      - ${params.location}
    timeout: 1m
  ready:
    command:
      - sh
      - -feuc
      - !include azure-site-recovery-failover.ready.sh
      - azure-site-recovery-failover
      - ${params.item}
      - ${params.kind}
  timeout: 4h
  estimate: 15m
