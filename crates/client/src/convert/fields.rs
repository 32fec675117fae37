//! Which field of the protocol becomes which field of a view.

use baton_api as api;

use super::{FromWire, view};
use crate::view::*;

/// Implements [`FromWire`] for each `Message => View { … }`. A field comes from the one with the same name, or from the one
/// after `=`. After a `;`, fields have expressions, in which the message has the name that is given first.
macro_rules! views {
    ($wire:ident; $(
        $message:ident => $view:ident {
            $($field:ident $(= $source:ident)?),+ $(; $($computed:ident: $value:expr),+)? $(,)?
        }
    )+) => {$(
        impl FromWire<api::$message> for $view {
            fn from_wire($wire: api::$message) -> Self {
                Self { $($field: view(views!(@get $wire $field $($source)?)),)+ $($($computed: $value,)+)? }
            }
        }
    )+};
    (@get $wire:ident $field:ident) => { $wire.$field };
    (@get $wire:ident $field:ident $source:ident) => { $wire.$source };
}

views! {
    wire;

    // Services
    ManagedSideView => ServiceSide { region, host, port, primary, role, position, lineage, follows, open, loss_ms, behind_ms, share, drained_by, sick, obstacle, may_take_over, unfenced, has_own_commits, members }
    SideMemberView => SideMember { agent, host, role, leads, follows, keeper }
    PoolerView => Pooler { agent, port, state, summary }
    EntryPointView => EntryPoint { kind, name, agent, leads_to, is_in_line, summary }
    RestartView => ServiceRestart { state, summary, maintains, left }
    ServiceWorkView => ServiceWork { run, purpose }
    ServiceOfferView => ServiceOffer { action, region, service }
    CanaryView => CanaryResult { from, side, failure }
    AvailabilityView => Availability { since = since_ms, watched_ms, down_ms, unmeasured_ms }
    OutageView => Outage {
        service, began_at = began_at_ms, ended_at = ended_at_ms, lasted_ms, cause, runs, has_promoted,
        announced_loss_ms, receipts, further_losses, rescued_bytes,
    }
    ReceiptView => Receipt {
        from, last_success_at = last_success_at_ms, first_success_at = first_success_at_ms, gap_ms, acknowledged,
        missing,
    }
    WatchReportView => WatchReport {
        since = since_ms, until = until_ms, watched_ms, blind_ms, needless_fences, needless_failovers, covering_lease_ms,
        outages, episodes, dropped_episodes, to_fix, not_examined,
    }
    WatchedOutageView => WatchedOutage { began_at = began_at_ms, ended_at = ended_at_ms, lasted_ms, cause, acted_after_ms, episode, would_be_shorter }
    EpisodeView => Episode {
        side, is_primary, began_at = began_at_ms, ended_at = ended_at_ms, cause, action, action_at = action_at_ms, promotes,
        loss_ms, question, fenced_at = fenced_at_ms, is_needless, covering_lease_ms, has_two_primaries, outcome, replaced_by,
    }
    RunContext => RunContext { outages, alerts, pages, canary }
    MessageView => Message { at = at_ms, text }
    CanaryLaneView => CanaryLane { from, target, began_ms, ended_ms, successes }
    SuccessesView => Successes { first_ms, last_ms, requests }

    // Plans
    RegisterPlanResponse => Registration { kind, plan = name, plan_version = version, unchanged, revision }
    ListPlansResponse => PlanList { plans, last_backup_at = last_backup_ms, revision }
    PlanSummary => PlanSummary {
        plan = name, plan_version = version, owner, description, steps, runs, registered_at = registered_at_ms,
        objective_ms = rto_ms, last_run, last_drill;
        proven: view(wire.proven.filter(|proof| proof.version > 0)),
    }
    ProofView => Proof { version, run, at = at_ms }
    Practice => LastSuccess { ended_at = ended_at_ms, recovery_ms }
    ListTemplatesResponse => TemplateList { templates, revision }
    TemplateSummary => TemplateSummary {
        template = name, template_version = version, owner, description, params, operator,
        registered_at = registered_at_ms,
    }

    // Moves
    MoveList => MoveList { moves, lost_regions, offers, revision, warnings }
    MoveView => Move {
        service, tier, plan, from, to, mode, status, run, reason, steps, steps_done, forecast_ms, loss, questions,
    }
    MoveQuestionView => MoveQuestion {
        topic, step, question, text, fence;
        decisions: wire.decisions.iter().filter_map(|name| crate::DecisionKind::from_name(name)).collect(),
    }

    // Runs
    CorrectRunResponse => CorrectedRun { run, status, changes, revision }
    ListRunsResponse => RunList { runs, more, revision }
    RunSummary => RunSummary {
        run, plan, plan_version, status, reason, started_at = started_at_ms, ended_at = ended_at_ms, steps,
        steps_done, drill, needs_operator, has_question,
    }
    RecoveryView => Recovery { elapsed_ms, since_outage_ms, over, stop }
    CoverageView => Coverage { steps, executed, stand_ins, checks_sides }
    LeaderDrillView => LeaderDrill {
        reason, gap_ms;
        verdict: wire.passed.map_or(Verdict::Inconclusive, |passed| if passed { Verdict::Passed } else { Verdict::Failed }),
    }
    LaterRecoveryView => LaterRecovery { run, question }
    SpreadView => DurationRange { p50_ms, p90_ms }
    ForecastView => Forecast {
        chance_met = met_permille, runs;
        p50_ms: wire.takes.unwrap_or_default().p50_ms,
        p90_ms: wire.takes.unwrap_or_default().p90_ms,
    }
    StepView => StepView {
        step, parent, item, status, reason, region, idempotent, optional, critical, kind, direction, undoable,
        modes, mode, needs, estimate_ms, not_before_ms_left, locks, waits_for_locks, draws, approval, doubt,
        outputs, attempts, started_at = started_at_ms, ended_at = ended_at_ms, elapsed_ms, usual,
    }
    ApprovalView => Approval { message, approvers, roles, approved_by, deadline_ms_left, two_person }
    AttemptView => AttemptView {
        attempt, token, agent, direction, outcome, reason, exit_code, begun, started_at = started_at_ms,
        ended_at = ended_at_ms, elapsed_ms, ready_ms, stdout, stderr, footprint,
    }
    Footprint => Footprint {
        cpu_ms, peak_memory_bytes, read_bytes, written_bytes, cpus, memory_limit_bytes, timeout_ms;
        cpu_wait_ms: wire.waits.map(|waits| waits.cpu_ms),
        memory_wait_ms: wire.waits.map(|waits| waits.memory_ms),
        disk_wait_ms: wire.waits.map(|waits| waits.disk_ms),
    }
    GetOutputResponse => OutputPiece { attempt, agent, lines, next, more, ended, missing }
    OutputLine => OutputLine { text, stderr, after_ms }
    GetEventsResponse => EventList { events, more, revision }
    EventView => Event { sequence, at = at_ms, elapsed_ms, kind, step, text, fields, revision, digest, record }

    // The cluster
    ClusterStatus => ClusterStatus {
        leader, term, members, agents, cluster, answered_by, preferred_region, runs_kept_days, warnings,
    }
    MemberView => Member {
        id, region, address, role, reachable, last_log, applied, differs_at, cannot_write, console,
    }
    AgentView => Agent { name, region, status, running, slots, labels, drained }
    Upgrade => Upgrade { cluster_version, newest_version, members, agents, waits_for, dangers, revision }
    MemberRelease => MemberRelease { id, region, reachable, release, newest_version }
    AgentRelease => AgentRelease { name, region, release }

    // Regions, locks and resources
    ListRegionsResponse => RegionList { regions, revision }
    RegionView => Region {
        region = name, members, leads, agents_live, agents_silent, running, slots, status,
        silent_since = silent_since_ms, single_machine, unheard_by, heard_by;
        lost: wire.lost.then_some(LossDeclaration {
            since: view(wire.lost_since_ms),
            operator: wire.lost_by,
            reason: wire.reason,
        }),
    }
    ListLocksResponse => LockList { locks, revision }
    LockView => Lock { lock = name, run, step, since = since_ms, held_ms, operator, waiting }
    ListResourcesResponse => ResourceList { resources, revision }
    ResourceView => Resource { resource = name, capacity, set_by_operator, drawn, holders, plans }
    HolderView => Holder { run, step, units }

    // Triggers
    AutomationView => Automation {
        name, owner, description, operator, registered_at = registered_at_ms, disabled, when, then, firings, source,
    }
    AutomationWord => DisabledBy { operator, reason, at = at_ms }
    FiringView => Firing { at = at_ms, cause, result, run, run_status, reason }
    SignalEffect => SignalEffect { trigger; firing: view(wire.firing.unwrap_or_default()) }
    TestTriggerResponse => TriggerTest { firings, signals, from = from_ms, revision }

    // Data
    CopyView => DataCopy {
        copy = region, by, every_ms, sync, behind_ms, worst_ms, loss_ms, measured_at = measured_at_ms, age_ms,
        old, ready, problems, reported, loss_if_writing_ms,
    }
    CopyProblem => CopyProblem { what, next }
    PromotionView => Promotion { data, from, to, loss_ms, objective_ms, loss_if_writing_ms }

    // Readiness
    ReadinessList => ReadinessList { plans, warnings, services }
    ServiceReadiness => ServiceReadiness { service, server_loss_ms; recovery: view(wire.recovery.unwrap_or_default()) }
    PlanReadiness => PlanReadiness {
        plan, if_lost, ready, p50_ms, p90_ms, objective_ms, loss, problems, warnings, checked_at = checked_at_ms,
        checked_in_depth, checked_in_part, waits,
    }
    ReadinessProblem => ReadinessProblem { step, region, agent, what, next }
    DataLoss => DataLoss { data, copy, ms, objective_ms }

    // Access
    PermitView => Permit { plans, roles, decisions, approves_as, when_asked, when_not_asked }
    AccessView => Access { grants, invited = invitations, revoked, provider, administrators, revision }
    GrantView => Grant { to, role, plans }
    InvitationView => Invited { name, until = until_ms, by }
    RevokedView => Revoked { name, at = at_ms }
    IdentityProvider => IdentityProvider { issuer, client, groups }
    AdministratorView => Administrator { name, until = until_ms }
    AuditView => Audit { records, revision }
    AuditRecordView => AuditRecord { sequence, at = at_ms, who, roles, what, about, reason, digest }
}
