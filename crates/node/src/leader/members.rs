//! Turns the answers of all members of a side into one.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_engine::managed::{Role, Status};
use baton_engine::services::ManagedService;
use baton_plan::finding::Finding;
use baton_plan::managed::ManagedSide;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;

use crate::leader::sides::Outputs;

/// After one member has answered, each other one gets this time. A host that has just died still counts as live.
const LAGGARD_TIMEOUT: Duration = Duration::from_millis(1500);

type Findings = Result<Vec<Finding>, String>;
type Answers<'a> = BTreeMap<&'a String, Result<Outputs, String>>;

/// The answers by agent. `None` if no agent has answered.
pub(super) async fn collect<'a>(
    questions: impl Iterator<Item = (&'a String, impl Future<Output = Option<Result<Outputs, String>>>)>,
) -> Option<Answers<'a>> {
    let (mut open, mut answers) = (FuturesUnordered::new(), Answers::new());
    for (agent, answer) in questions {
        open.push(async move { Some((agent, answer.await?)) });
    }
    while answers.is_empty() {
        answers.extend(open.next().await?);
    }
    while let Ok(Some(answer)) = timeout(LAGGARD_TIMEOUT, open.next()).await {
        answers.extend(answer);
    }
    Some(answers)
}

pub(super) fn status<'a>(
    agents: impl Iterator<Item = &'a String>,
    mut answers: Answers<'a>,
    former_leader: &str,
) -> Result<Status, String> {
    let silence = || Err("the agent does not answer".to_owned());
    let all = agents.map(|agent| (agent.as_str(), answers.remove(agent).unwrap_or_else(silence)));
    Status::of_members(&Vec::from_iter(all), former_leader)
}

/// `Some` if a member could be examined by the last answer.
pub(super) fn runs(service: &ManagedService<'_>, member: &ManagedSide) -> Option<()> {
    let own = service.record.cluster(&member.region)?.members.iter().find(|own| own.agent == member.agent)?;
    matches!(own.role, Ok(Role::Primary | Role::Standby)).then_some(())
}

/// A finding that only some of the members have names the first of them.
pub(super) fn findings(answers: Vec<Option<(&String, Findings)>>) -> Option<Findings> {
    let mut found = Vec::new();
    for (agent, answer) in answers.into_iter().flatten() {
        match answer {
            Ok(own) => found.push((agent, own)),
            Err(why) => return Some(Err(format!("on {agent}, {why}"))),
        }
    }
    let (mut seen, mut all) = (Vec::new(), Vec::new());
    for (agent, finding) in found.iter().flat_map(|(agent, own)| own.iter().map(move |one| (agent, one))) {
        if !seen.contains(&finding) {
            let is_shared = found.iter().all(|(_, own)| own.contains(finding));
            let text = if is_shared { finding.text.clone() } else { format!("on {agent}, {}", finding.text) };
            all.push(Finding::new(finding.kind, &finding.name, &text).about(finding.objects.clone()));
            seen.push(finding);
        }
    }
    (!found.is_empty()).then_some(Ok(all))
}
