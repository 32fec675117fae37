//! Describes commands for the audit.

use crate::access::audit::{AuditedCommand, MAX_RECORDS};
use crate::access::hosts::HostChange;
use crate::access::state::{AccessChange, Account};
use crate::command::Command;
use crate::log::{AdminAction, AgentChange, Answer, Decision, Moment, Reply};
use crate::managed::Wish;
use crate::plans::document::ChangeSet;
use crate::plans::retention::DAY_MS;
use crate::run::view::summary::listed;
use crate::state::State;

impl State {
    /// Appends a record to the audit.
    pub(crate) fn audit(&mut self, at: Moment, audited: AuditedCommand<'_>) {
        let kept = MAX_RECORDS[usize::from(self.rules().audits_results())];
        self.audit.record(at, audited, kept);
    }

    /// Lets `apply` carry out a command, and records it if somebody asked for it.
    pub(crate) fn audited(
        &mut self,
        at: Moment,
        command: &Command,
        apply: impl FnOnce(&mut State) -> Reply,
    ) -> Reply {
        let audited = if self.rules().has_audit() { audited_command(command) } else { None };
        let newest_receipt =
            |state: &State| Some(state.requests.receipts(&audited.as_ref()?.request.id).last()?.1);
        let before = newest_receipt(self);
        let earlier = self.rules().audits_answers().then(|| self.facts_before(command));
        let reply = apply(self);
        // A request that is repeated does nothing.
        if before.is_some() && before == newest_receipt(self) {
            return reply;
        }
        if let (Some(mut audited), Ok(answer)) = (audited, &reply) {
            if self.rules().audits_results() {
                name_result(&mut audited, answer);
            }
            match earlier {
                Some(earlier) => self.audit_answer(at, audited, command, answer, &earlier),
                None => self.audit(at, audited),
            }
        }
        reply
    }
}

/// The audit's text for a requested command; `None` for what the cluster does by itself, and for signals, because
/// only what they start counts.
fn audited_command(command: &Command) -> Option<AuditedCommand<'_>> {
    let (request, what, about, reason) = match command {
        Command::RegisterPlan { request, plan, .. } => (request, "register plan", plan.name.clone(), ""),
        Command::RegisterTemplate { request, template, .. } => {
            (request, "register step template", template.name.clone(), "")
        }
        Command::StartRun { request, plan, disturbances, .. } => {
            let reason = disturbances.leader_loss.as_ref().map_or("", |_| "a drill that removes the leader");
            (request, "start run", plan.clone(), reason)
        }
        Command::Apply { request, changes, .. } => (request, "apply", describe_changes(changes), ""),
        Command::DeletePlan { request, plan, reason } => {
            (request, "delete plan", plan.clone(), reason.as_str())
        }
        Command::Decide { request, run, decision, reason, .. } => {
            let (what, step) = describe_decision(decision);
            let about = step.map_or_else(|| run.clone(), |step| format!("{run}/{step}"));
            (request, what, about, reason.as_str())
        }
        Command::DeclareLost { request, region, reason } => {
            (request, "declare region lost", region.clone(), reason.as_str())
        }
        Command::RestoreRegion { request, region, reason } => {
            (request, "restore region", region.clone(), reason.as_str())
        }
        Command::SetCapacity { request, resource, capacity, reason } => {
            let to = capacity.map_or_else(|| "what the plans say".to_owned(), |units| units.to_string());
            (request, "set capacity", format!("{resource} to {to}"), reason.as_str())
        }
        Command::PreferRegion { request, region } => {
            (request, "prefer leader", region.clone().unwrap_or_else(|| "anywhere".to_owned()), "")
        }
        Command::RegisterAutomation { request, automation, .. } => {
            let about = format!("{} {}", automation.kind().word(), automation.about().name);
            (request, "register automation", about, "")
        }
        Command::ChangeAutomation { request, kind, name, change, reason } => {
            let about = format!("{} {name}: {change:?}", kind.word()).to_lowercase();
            (request, "change automation", about, reason.as_str())
        }
        Command::SwitchAutomation { request, off, reason } => {
            (request, "switch automation", if *off { "off" } else { "on" }.to_owned(), reason.as_str())
        }
        Command::CorrectRun { request, run, reason, .. } => {
            (request, "correct run", run.clone(), reason.as_str())
        }
        Command::MoveServices { request, wanted, .. } => {
            let names =
                if wanted.services.is_empty() { "all".to_owned() } else { listed(&wanted.services, ", ") };
            let from = wanted.from.iter().map(|region| format!(" from {region}"));
            let to = wanted.to.iter().map(|region| format!(" to {region}"));
            let home = wanted.is_home.then(|| " home".to_owned());
            (request, "move services", names + &String::from_iter(from.chain(to).chain(home)), "")
        }
        Command::SetService { request, service, region, active, reason } => {
            let state = if *active { "active" } else { "inactive" };
            (request, "set service", format!("{service} in {region}: {state}"), reason.as_str())
        }
        Command::Wish { request, service, wish, reason, .. } => {
            let (what, about) = match wish {
                Wish::Pause => ("pause service", service.clone()),
                Wish::Resume => ("resume service", service.clone()),
                Wish::Restart { maintains: false } => ("restart service", service.clone()),
                Wish::Restart { maintains: true } => ("maintain service", service.clone()),
                Wish::CancelRestart => ("cancel restart", service.clone()),
                Wish::Discard(region) => ("discard commits", format!("{service} in {region}")),
                Wish::AcceptLoss(region) => ("accept loss", format!("{service} to {region}")),
            };
            (request, what, about, reason.as_str())
        }
        Command::ChangeAccess { request, change } => {
            let (what, about) = access(change);
            (request, what, about, "")
        }
        Command::Note { request, done } => {
            let (what, about) = describe_admin_action(done);
            (request, what, about, "")
        }
        Command::AddNote { request, run, .. } => (request, "add note", run.clone(), ""),
        Command::ConfirmData { request, restored, reason } => {
            let answer = if *restored { "restored" } else { "current" };
            (request, "confirm data", answer.to_owned(), reason.as_str())
        }
        Command::ChangeAgent { request, agent, change, reason } => {
            let what = match change {
                AgentChange::Drain => "drain agent",
                AgentChange::Resume => "resume agent",
                AgentChange::Remove => "remove agent",
            };
            (request, what, agent.clone(), reason.as_str())
        }
        Command::RecordLeaderDrill { request, run, result } => {
            (request, "record leader drill", run.clone(), result.reason.as_str())
        }
        Command::SetRetention { request, keep_ms, reason } => {
            let keep = keep_ms.map_or_else(|| "forever".to_owned(), |ms| format!("{} days", ms / DAY_MS));
            (request, "keep ended runs", keep, reason.as_str())
        }
        Command::BeginTerm { .. }
        | Command::JoinAgent(_)
        | Command::ExpireAgent { .. }
        | Command::StopAgent { .. }
        | Command::NoteOutage { .. }
        | Command::Begin { .. }
        | Command::Ready { .. }
        | Command::Report { .. }
        | Command::AnswerProbe { .. }
        | Command::Evaluate { .. }
        | Command::CloseGate { .. }
        | Command::PassGate { .. }
        | Command::RecordStatus { .. }
        | Command::RecordFindings { .. }
        | Command::RecordProgress { .. }
        | Command::RecordRescue { .. }
        | Command::RecordRelease { .. }
        | Command::RecordPooler { .. }
        | Command::RecordEntryPoint { .. }
        | Command::Steer { .. }
        | Command::RecordClients { .. }
        | Command::RecordTrace { .. }
        | Command::Tick
        | Command::BeginEpoch { .. }
        | Command::Recount { .. }
        | Command::RetireMember { .. }
        | Command::AnnounceConsole { .. }
        | Command::RaiseVersion { .. }
        | Command::Descend { .. }
        | Command::RefuseAgent { .. }
        | Command::ObserveRegions { .. }
        | Command::ReceiveSignal { .. }
        | Command::RecordCopy { .. }
        | Command::RecordServiceCheck { .. }
        | Command::RecordFailedCheck { .. }
        | Command::ObserveLease { .. }
        | Command::RecordForecast { .. }
        | Command::RecordReadiness { .. }
        | Command::WarnOfMiss { .. } => return None,
    };
    Some(AuditedCommand { request, what, about, reason })
}

/// Makes the record name what the command created: the run, or the invited identity.
fn name_result(audited: &mut AuditedCommand<'_>, answer: &Answer) {
    match answer {
        Answer::Started { run } => audited.about.clone_from(run),
        Answer::Accepted { name } if audited.about.is_empty() => audited.about.clone_from(name),
        _ => {}
    }
}

/// Deletions come first, because the other documents keep the name of their operator.
fn describe_changes(changes: &ChangeSet) -> String {
    const MAX_NAMES: usize = 20;
    let all = changes.changed_ids();
    let deleted = changes.deleted.iter().map(|id| format!("deleted {id}"));
    let mut names = Vec::from_iter(
        deleted.chain(all.difference(&changes.deleted).map(ToString::to_string)).take(MAX_NAMES),
    );
    names.extend((all.len() > MAX_NAMES).then(|| format!("and {} more", all.len() - MAX_NAMES)));
    changes.set.as_ref().map(|set| format!("set {set}: ")).unwrap_or_default() + &names.join(", ")
}

fn describe_admin_action(done: &AdminAction) -> (&'static str, String) {
    match done {
        AdminAction::AddMember(id) => ("add coordinator", id.to_string()),
        AdminAction::PromoteMember(id) => ("promote coordinator", id.to_string()),
        AdminAction::RemoveMember(id) => ("remove coordinator", id.to_string()),
        AdminAction::TransferLeader(id) => ("transfer leader", id.to_string()),
        AdminAction::FinalizeUpgrade(version) => ("finalize upgrade", version.to_string()),
        AdminAction::Backup => ("make backup", String::new()),
        AdminAction::Refused { call, times: 1 } => ("was refused", call.clone()),
        AdminAction::Refused { call, times } => ("was refused", format!("{call}, {times} times")),
    }
}

fn describe_decision(decision: &Decision) -> (&'static str, Option<&str>) {
    match decision {
        Decision::Pause => ("pause", None),
        Decision::Resume => ("resume", None),
        Decision::Cancel { .. } => ("cancel", None),
        Decision::Undo => ("undo", None),
        Decision::Override => ("override", None),
        Decision::Reopen => ("retry", None),
        Decision::Escalate { step } => ("escalate", step.as_deref()),
        Decision::Step { step, choice } => (choice.word(), Some(step)),
    }
}

fn access(change: &AccessChange) -> (&'static str, String) {
    match change {
        AccessChange::Grant(grant) => {
            ("grant role", format!("{} to {} for {}", grant.role, grant.to, grant.plans))
        }
        AccessChange::Withdraw(grant) => {
            ("withdraw role", format!("{} from {} for {}", grant.role, grant.to, grant.plans))
        }
        AccessChange::Invite { invitation, .. } => ("invite", invitation.name.clone()),
        AccessChange::Accept { .. } => ("accept invitation", String::new()),
        AccessChange::SetProvider(Some(provider)) => ("set identity provider", provider.issuer.clone()),
        AccessChange::SetProvider(None) => ("set identity provider", "none".to_owned()),
        AccessChange::Admit(Account { id, name }) => ("admit account", format!("{id} as person/{name}")),
        AccessChange::Assign(Account { id, name }) => ("assign account", format!("{id} to person/{name}")),
        AccessChange::Recognize { name, .. } => ("use administrator's certificate", name.clone()),
        AccessChange::CreateLink { link, .. } => ("create login link", link.name.clone()),
        AccessChange::UseLink { .. } => ("use login link", String::new()),
        AccessChange::Host(change) => match &**change {
            HostChange::Invite(_, invitation) => (
                "invite",
                if invitation.issuer.is_some() { "a host with a coordinator" } else { "a host" }.to_owned(),
            ),
            HostChange::Join(applicant) => {
                ("join host", format!("{} in {}", applicant.host.address, applicant.host.region))
            }
            HostChange::Leave(name) | HostChange::Retire(name) => ("remove host", name.clone()),
            HostChange::Formed => ("complete cluster", String::new()),
        },
        AccessChange::Revoke { name } => ("revoke certificates", name.clone()),
    }
}
