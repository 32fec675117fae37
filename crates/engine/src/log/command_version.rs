//! The cluster version that each command needs.

use baton_plan::automation::{Kind, NotificationEvent};
use baton_plan::{Automation, since, stored};

use crate::access::state::AccessChange;
use crate::log::command::Command;

impl Command {
    /// The oldest cluster version that a member must know in order to read the command.
    pub fn needs_version(&self) -> u32 {
        match self {
            Command::RaiseVersion { to } => *to,
            Command::ChangeAccess { change, .. } => match change {
                AccessChange::Admit(_) | AccessChange::Assign(_) | AccessChange::Recognize { .. } => {
                    since::ACCOUNTS
                }
                AccessChange::Grant(_)
                | AccessChange::Withdraw(_)
                | AccessChange::Invite { .. }
                | AccessChange::Accept { .. }
                | AccessChange::Revoke { .. }
                | AccessChange::SetProvider(_) => since::ACCESS_CONTROL,
            },
            Command::RegisterAutomation { automation, .. } => match &**automation {
                _ if automation.service_condition().is_some() => since::SERVING,
                _ if automation.has_matchers() => since::MATCHERS,
                _ if automation.concerns_services() => since::SERVICES,
                Automation::Notification(one) if one.on.contains(&NotificationEvent::RegionReturned) => {
                    since::RETURN_NOTIFICATIONS
                }
                _ if automation.awaited_return().is_some() => since::LASTING_CONDITIONS,
                Automation::Notification(one) if one.on.contains(&NotificationEvent::NotReady) => {
                    since::READINESS
                }
                _ if automation.concerns_data() => since::DATASETS,
                Automation::Drill(drill) => drill.needs_version(),
                Automation::Trigger(_)
                | Automation::Notification(_)
                | Automation::Dataset(_)
                | Automation::Service(_) => since::AUTOMATIONS,
            },
            Command::ChangeAutomation { kind: Kind::Service, .. }
            | Command::SetService { .. }
            | Command::RecordServiceCheck { .. } => since::SERVICES,
            Command::ChangeAutomation { kind: Kind::Dataset, .. } | Command::RecordCopy { .. } => {
                since::DATASETS
            }
            Command::ChangeAutomation { .. }
            | Command::SwitchAutomation { .. }
            | Command::ReceiveSignal { .. } => since::AUTOMATIONS,
            Command::Descend { .. } | Command::RefuseAgent { .. } => since::JOURNAL_OWNERS,
            Command::ObserveRegions { .. } => since::REGION_CONTACTS,
            Command::Note { .. } => since::AUDIT,
            Command::RecordForecast { .. } | Command::WarnOfMiss { .. } => since::FORECASTS,
            Command::StopAgent { .. } => since::DOUBTED_SILENCE,
            Command::NoteOutage { .. } | Command::ConfirmData { .. } => since::OUTAGES,
            Command::ChangeAgent { .. } => since::DRAINING,
            Command::RecordFailedCheck { .. } => since::SERVING,
            Command::DeletePlan { .. } => since::PLAN_DELETION,
            Command::SetRetention { .. } => since::RETENTION,
            Command::RecordReadiness { .. } => since::READINESS,
            Command::CloseGate { .. } => since::EXPLAINED_GATES,
            Command::RecordLeaderDrill { .. } => since::FOUNDED_VERDICTS,
            Command::StartRun { disturbances, .. } if !disturbances.is_empty() => since::DISTURBANCES,
            Command::Ready { .. } => since::LASTING_STEPS,
            Command::RegisterTemplate { template, .. } if template.ready.0.is_some() => since::READINESS,
            Command::RegisterTemplate { template, .. } if template.work.is_fault() => since::LASTING_STEPS,
            Command::BeginTerm { .. }
            | Command::RegisterPlan { .. }
            | Command::RegisterTemplate { .. }
            | Command::StartRun { .. }
            | Command::Decide { .. }
            | Command::DeclareLost { .. }
            | Command::RestoreRegion { .. }
            | Command::SetCapacity { .. }
            | Command::JoinAgent(_)
            | Command::ExpireAgent { .. }
            | Command::Begin { .. }
            | Command::Report { .. }
            | Command::AnswerProbe { .. }
            | Command::Evaluate { .. }
            | Command::Tick
            | Command::BeginEpoch { .. }
            | Command::Recount { .. }
            | Command::RetireMember { .. }
            | Command::PreferRegion { .. } => stored::FIRST,
        }
    }
}
