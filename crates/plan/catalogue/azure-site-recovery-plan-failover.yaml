# Fails all machines of an Azure Site Recovery plan over, and waits until that plan and its scripts have finished. The step
# checks the state first, and sends its request once.
#
# Idempotent: no.
# Probe:      all machines are active at `location`. It never says no, because a request can be accepted long before it shows.
#             If the step is in doubt, check the vault's jobs in Azure.
# Ready:      the recovery plan exists, and a role of the agent allows the failover. Deny assignments are not checked. If Azure
#             does not list the roles' rights, the step is checked in part.
# Undo:       none. To go back, reprotect the machines and fail back.
# Traps:      the failover is not committed. A manual action waits for a person in Azure's portal.
#             Exit 75: nothing happened. Azure refused, or some machines have moved already: move the others with
#             `azure-site-recovery-failover`.
#             A planned failover loses nothing, but needs both sides.
#             `providers` is `A2A` for machines in Azure, `InMageRcm` for VMware, and `HyperVReplicaAzure` for Hyper-V.
# Tested:     with a stub of `az` that follows Azure's API specification; not with Azure. Includes kills before and after the
#             request.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: azure-site-recovery-plan-failover
  description: Fails a whole recovery plan of Azure Site Recovery over, once.
spec:
  params:
    plan: {type: string, pattern: "/[Ss]ubscriptions/[^'?]+", description: "The id of the recovery plan."}
    direction: {type: string, enum: [PrimaryToRecovery, RecoveryToPrimary], default: PrimaryToRecovery, description: "The direction."}
    location: {type: string, enum: [Primary, Recovery], default: Recovery, description: "Where its machines are active afterwards."}
    kind: {type: string, enum: [unplanned, planned], default: unplanned, description: "`planned` brings over the last changes first, so both sides must answer."}
    shutdown: {type: boolean, default: "false", description: "Whether an unplanned failover tries to shut the machines down first."}
    providers: {type: string, pattern: "[A-Za-z0-9]+(,[A-Za-z0-9]+)*", default: A2A, description: "The `instanceType` of each replication provider, with commas."}
    poll: {type: integer, min: 0, max: 600, default: "15", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script !include azure-site-recovery-plan-failover.sh
    - failover
    - ${params.plan}
    - ${params.location}
    - ${params.kind}
    - ${params.direction}
    - ${params.shutdown}
    - ${params.providers}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.plan}", "${params.location}", "", "", "", "", ""]
    timeout: 1m
  ready:
    command:
      - sh
      - -feuc
      - !include azure-site-recovery-plan-failover.ready.sh
      - azure-site-recovery-plan-failover
      - ${params.plan}
      - ${params.kind}
  timeout: 4h
  estimate: 30m
