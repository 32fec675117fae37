//! The table of commands. A command without a complete row does not compile.

use baton_plan::automation::{Kind, NotificationEvent};
use baton_plan::since::*;
use baton_plan::size::MAX_PLAN_BYTES;
use baton_plan::stored::FIRST;
use baton_plan::{Automation, StepTemplate};

use crate::access::state::AccessChange;
use crate::clients::ClientNews;
use crate::command::Command;
use crate::log::{Decision, Request};
use crate::plans::document::{ChangeSet, Document};

// The limits of sizes, in bytes.
const SMALL: usize = 64 << 10;
const OUTPUTS: usize = 256 << 10;
const PARAMS: usize = 2 << 20;
const FILE: usize = baton_plan::MAX_BYTES + MAX_PLAN_BYTES;
/// It grows with the number of steps or regions.
const LIST: usize = 16 << 20;

/// One row of the table.
pub(crate) struct Properties<'a> {
    version: u32,
    pub(crate) max_bytes: usize,
    request: Option<&'a Request>,
    pub(crate) team: TeamOf<'a>,
    /// It changes a fact that the guard reads, so waiting runs are judged again.
    pub(crate) concerns_guard: bool,
}

/// The thing whose team owns the id of a request.
pub(crate) enum TeamOf<'a> {
    All,
    Plan(&'a str),
    /// This plan or, if Baton has generated it, the plan behind it.
    PlanBehind(&'a str),
    Run(&'a str),
    File(&'a Automation),
    Registered(Kind, &'a str),
}

impl Command {
    pub(crate) fn properties(&self) -> Properties<'_> {
        use Command::*;
        use TeamOf::*;
        let (version, max_bytes, request, team, concerns_guard) = match self {
            BeginTerm { .. } => (FIRST, SMALL, None, All, false),
            RegisterPlan { request, plan, .. } => (FIRST, FILE, Some(request), Plan(&plan.name), false),
            RegisterTemplate { request, template, .. } => {
                (template_version(template), FILE, Some(request), All, false)
            }
            Apply { request, changes, .. } => {
                (changes_version(changes), FILE, Some(request), team_of_changes(changes), true)
            }
            DeletePlan { request, plan, .. } => {
                (PLAN_DELETION, SMALL, Some(request), PlanBehind(plan), false)
            }
            StartRun { request, plan, disturbances, .. } => {
                let version = if disturbances.is_empty() { FIRST } else { DISTURBANCES };
                (version, PARAMS, Some(request), PlanBehind(plan), false)
            }
            Decide { request, run, decision: Decision::Override, .. } => {
                (MOVES, SMALL, Some(request), Run(run), false)
            }
            Decide { request, run, .. } => (FIRST, SMALL, Some(request), Run(run), false),
            DeclareLost { request, .. } => (FIRST, SMALL, Some(request), All, true),
            RestoreRegion { request, .. } => (FIRST, SMALL, Some(request), All, true),
            SetCapacity { request, .. } => (FIRST, SMALL, Some(request), All, false),
            JoinAgent(_) => (FIRST, SMALL, None, All, true),
            ExpireAgent { .. } => (FIRST, SMALL, None, All, true),
            StopAgent { .. } => (DOUBTED_SILENCE, SMALL, None, All, true),
            ChangeAgent { request, .. } => (DRAINING, SMALL, Some(request), All, true),
            RefuseAgent { .. } => (JOURNAL_OWNERS, SMALL, None, All, false),
            Begin { .. } => (FIRST, SMALL, None, All, false),
            Ready { .. } => (LASTING_STEPS, OUTPUTS, None, All, false),
            Report { .. } => (FIRST, OUTPUTS, None, All, false),
            AnswerProbe { .. } => (FIRST, SMALL, None, All, false),
            Evaluate { .. } => (FIRST, SMALL, None, All, false),
            CloseGate { .. } => (EXPLAINED_GATES, SMALL, None, All, false),
            PassGate { .. } => (GUARDED_LOSSES, SMALL, None, All, false),
            Tick => (FIRST, SMALL, None, All, false),
            BeginEpoch { .. } => (FIRST, SMALL, None, All, false),
            Descend { .. } => (JOURNAL_OWNERS, SMALL, None, All, false),
            Recount { .. } => (FIRST, LIST, None, All, false),
            NoteOutage { .. } => (OUTAGES, SMALL, None, All, false),
            ConfirmData { request, .. } => (OUTAGES, SMALL, Some(request), All, false),
            RetireMember { .. } => (FIRST, SMALL, None, All, false),
            PreferRegion { request, .. } => (FIRST, SMALL, Some(request), All, false),
            RaiseVersion { to } => (*to, SMALL, None, All, false),
            ObserveRegions { .. } => (REGION_CONTACTS, LIST, None, All, true),
            RegisterAutomation { request, automation, .. } => {
                (automation_version(automation), FILE, Some(request), File(automation), true)
            }
            ChangeAutomation { request, kind, name, .. } => {
                (kind_version(*kind), SMALL, Some(request), Registered(*kind, name), false)
            }
            SwitchAutomation { request, .. } => (AUTOMATIONS, SMALL, Some(request), All, true),
            ReceiveSignal { request, .. } => (AUTOMATIONS, OUTPUTS, Some(request), All, true),
            ChangeAccess { request, change } => (access_version(change), SMALL, Some(request), All, false),
            Note { .. } => (AUDIT, SMALL, None, All, false),
            AddNote { request, run, .. } => (SHARED_CONSOLE, SMALL, Some(request), Run(run), false),
            AnnounceConsole { .. } => (SHARED_CONSOLE, SMALL, None, All, false),
            SetRetention { request, .. } => (RETENTION, SMALL, Some(request), All, false),
            RecordForecast { .. } => (FORECASTS, LIST, None, All, false),
            WarnOfMiss { .. } => (FORECASTS, SMALL, None, All, false),
            RecordReadiness { .. } => (READINESS, LIST, None, All, false),
            RecordLeaderDrill { request, .. } => (FOUNDED_VERDICTS, SMALL, Some(request), All, false),
            RecordCopy { .. } => (DATASETS, OUTPUTS, None, All, false),
            SetService { request, service, .. } => {
                (SERVICES, SMALL, Some(request), Registered(Kind::Service, service), true)
            }
            RecordServiceCheck { .. } => (SERVICES, OUTPUTS, None, All, true),
            RecordFailedCheck { .. } => (SERVING, OUTPUTS, None, All, false),
            CorrectRun { request, run, .. } => (CORRECTIONS, PARAMS, Some(request), Run(run), false),
            MoveServices { request, .. } => (MOVES, PARAMS, Some(request), All, false),
            ObserveLease { .. } => (LEASES, SMALL, None, All, false),
            RecordStatus { .. } | Steer { .. } => (MANAGED_SERVICES, SMALL, None, All, false),
            RecordFindings { .. } => (FINDINGS, OUTPUTS, None, All, false),
            RecordProgress { .. } => (PROGRESS, SMALL, None, All, false),
            RecordPooler { .. } => (POOLERS, SMALL, None, All, false),
            RecordEntryPoint { .. } => (ENTRY_POINTS, SMALL, None, All, false),
            RecordRelease { .. } => (HOSTS, SMALL, None, All, false),
            RecordRescue { .. } => (RESCUE, SMALL, None, All, false),
            RecordClients { news: ClientNews::RenewalGap(_), .. } => (RENEWAL_GAPS, SMALL, None, All, false),
            RecordClients { .. } | RecordTrace { .. } => (CANARIES, OUTPUTS, None, All, false),
            Wish { request, service, wish, .. } => {
                (wish.version(), SMALL, Some(request), Registered(Kind::Service, service), false)
            }
        };
        Properties { version, max_bytes, request, team, concerns_guard }
    }

    /// The oldest cluster version that a member must know in order to read the command.
    pub fn needs_version(&self) -> u32 {
        self.properties().version
    }

    /// The request whose id the state remembers.
    pub fn request(&self) -> Option<&Request> {
        self.properties().request
    }
}

fn changes_version(changes: &ChangeSet) -> u32 {
    let versions = changes.stored.iter().map(|(document, _)| match document {
        Document::Template(template) => template_version(template),
        Document::Plan(plan) => plan.needs_version(),
        Document::Automation(automation) => automation_version(automation),
    });
    versions.fold(CHANGE_SETS, u32::max)
}

fn team_of_changes(changes: &ChangeSet) -> TeamOf<'_> {
    match (changes.stored.first(), changes.deleted.union(&changes.joined).next()) {
        (Some((Document::Plan(plan), _)), _) => TeamOf::Plan(&plan.name),
        (Some((Document::Automation(automation), _)), _) => TeamOf::File(automation),
        (None, Some(id)) => {
            id.kind.automation().map_or(TeamOf::Plan(&id.name), |kind| TeamOf::Registered(kind, &id.name))
        }
        _ => TeamOf::All,
    }
}

fn template_version(template: &StepTemplate) -> u32 {
    match template.ready.0 {
        Some(_) => READINESS,
        None if template.work.is_fault() => LASTING_STEPS,
        None => FIRST,
    }
}

fn kind_version(kind: Kind) -> u32 {
    match kind {
        Kind::Service => SERVICES,
        Kind::Dataset => DATASETS,
        Kind::Trigger | Kind::Notification | Kind::Drill => AUTOMATIONS,
    }
}

fn automation_version(automation: &Automation) -> u32 {
    match automation {
        Automation::Service(service)
            if service.managed.as_ref().is_some_and(|file| file.has_keys_of_0_8()) =>
        {
            ENTRY_POINTS
        }
        Automation::Service(service)
            if service.managed.as_ref().is_some_and(|file| file.has_verbs_of_0_7()) =>
        {
            FINDINGS
        }
        Automation::Service(service) if service.canary.is_some() => CANARIES,
        Automation::Drill(drill) if drill.canary.0.is_some() => CANARIES,
        Automation::Service(service) if service.managed.is_some() => MANAGED_SERVICES,
        Automation::Service(service) if service.plans().chain(&service.needs).next().is_some() => MOVES,
        Automation::Notification(one) if one.on.contains(&NotificationEvent::ServicesRecovered) => MOVES,
        Automation::Service(service) if service.lease_ms.is_some() => LEASES,
        _ if automation.service_condition().is_some() => SERVING,
        _ if automation.has_matchers() => MATCHERS,
        _ if automation.concerns_services() => SERVICES,
        Automation::Notification(one) if one.on.contains(&NotificationEvent::RegionReturned) => {
            RETURN_NOTIFICATIONS
        }
        _ if automation.awaited_return().is_some() => LASTING_CONDITIONS,
        Automation::Notification(one) if one.on.contains(&NotificationEvent::NotReady) => READINESS,
        _ if automation.concerns_data() => DATASETS,
        Automation::Drill(drill) => drill.needs_version(),
        Automation::Trigger(_)
        | Automation::Notification(_)
        | Automation::Dataset(_)
        | Automation::Service(_) => AUTOMATIONS,
    }
}

fn access_version(change: &AccessChange) -> u32 {
    match change {
        AccessChange::Admit(_) | AccessChange::Assign(_) | AccessChange::Recognize { .. } => ACCOUNTS,
        AccessChange::CreateLink { .. } | AccessChange::UseLink { .. } => SHARED_CONSOLE,
        AccessChange::Host(_) => HOSTS,
        AccessChange::Grant(_)
        | AccessChange::Withdraw(_)
        | AccessChange::Invite { .. }
        | AccessChange::Accept { .. }
        | AccessChange::Revoke { .. }
        | AccessChange::SetProvider(_) => ACCESS_CONTROL,
    }
}
