//! Checks the hosts before Baton begins to watch a service, takes charge of it, or gives it back.

use std::time::Duration;

use baton_engine::State;
use baton_engine::services::lease_name;
use baton_plan::Automation;
use baton_plan::finding::{self, Finding, FindingKind};
use baton_plan::managed::{Managed, ManagedSide};
use baton_plan::service::Service;
use futures::future::join_all;
use tokio::time::timeout;
use tonic::Status;

use super::OperatorService;
use super::discovery::ask;
use crate::leader::keepers::outdated_in;
use crate::leader::term::LeaderTerm;

/// A new side that takes longer gets the finding once its service is registered.
const EXAMINE_TIMEOUT: Duration = Duration::from_secs(4);
const FIRST_WATCHING_RELEASE: [u32; 2] = [0, 8];

fn files<'a>(automations: &[&'a Automation]) -> impl Iterator<Item = (&'a Service, &'a Managed)> {
    automations.iter().filter_map(|automation| match automation {
        Automation::Service(service) => Some((service, service.managed.as_deref()?)),
        _ => None,
    })
}

/// What these files would change on the hosts.
pub(super) fn host_changes(state: &State, automations: &[&Automation]) -> Vec<String> {
    let changes = files(automations).flat_map(|(service, file)| {
        let name = &service.about.name;
        let old = state.service(name).and_then(|(old, _)| old.managed.as_deref());
        file.host_changes(old).into_iter().map(move |text| format!("{name}: {text}"))
    });
    changes.collect()
}

impl OperatorService {
    pub(super) async fn require_fit_hosts(&self, automations: &[&Automation]) -> Result<(), Status> {
        let obstacle = self.obstacles_on_hosts(automations).await?.into_iter().next();
        obstacle.map_or(Ok(()), |text| Err(Status::aborted(format!("nothing was applied: {text}"))))
    }

    /// Why these files cannot be applied now.
    pub(super) async fn obstacles_on_hosts(
        &self,
        automations: &[&Automation],
    ) -> Result<Vec<String>, Status> {
        let (term, mut obstacles, mut questions) = (self.require_leader()?, Vec::new(), Vec::new());
        for (service, file) in files(automations) {
            let name = &service.about.name;
            let was_watched =
                self.cluster.read(|state| Some(state.managed(name, state.stamp)?.file.is_watched));
            if file.is_watched {
                obstacles.extend(find_outdated(&term, service, file));
            } else if was_watched != Some(false) {
                questions.extend(
                    file.servers().iter().map(|side| examine(&term, name, file, side, was_watched.is_some())),
                );
            }
            if file.is_watched && was_watched == Some(false) {
                let refusal = self.require_holder(&term, name, "released").await.err();
                obstacles.extend(refusal.map(|status| status.message().to_owned()));
            }
        }
        obstacles.extend(join_all(questions).await.into_iter().flatten());
        Ok(obstacles)
    }
}

fn find_outdated(term: &LeaderTerm, service: &Service, file: &Managed) -> Option<String> {
    // Any agent may be chosen to send the canary.
    let needs_all = service.canary.as_ref().is_some_and(|canary| canary.is_sent_by_driver());
    let mut agents = term.sessions().agents_before(FIRST_WATCHING_RELEASE);
    agents.retain(|agent| needs_all || file.servers().iter().any(|side| side.agent == *agent));
    let mut old = Vec::from_iter(agents.iter().map(|agent| format!("the agent {agent}")));
    for ManagedSide { region, agent, .. } in file.servers() {
        let mut keepers = outdated_in(term, region);
        term.cluster.read(|state| {
            keepers.retain(|name| state.access.hosts.of_keeper(name).is_none_or(|(host, _)| host == agent))
        });
        old.extend(keepers.iter().map(|name| format!("the keeper {name} in {region}").replace("  ", " ")));
    }
    (!old.is_empty()).then(|| {
        format!(
            "watching {} needs release 0.8 or later; first upgrade {}",
            service.about.name,
            old.join(", ")
        )
    })
}

/// A service that was watched is known to have had another tool, and a login that may only read. So each of its sides must answer.
async fn examine(
    term: &LeaderTerm,
    service: &str,
    file: &Managed,
    side: &ManagedSide,
    was_watched: bool,
) -> Option<String> {
    let mut params = file.values(side, None);
    params.insert(finding::IS_NEW.to_owned(), true.to_string());
    let answer =
        timeout(EXAMINE_TIMEOUT, ask(term, &side.agent, file.examine.as_ref()?, params, finding::OUTPUT))
            .await;
    let answer = answer.unwrap_or_else(|_| Err("it takes too long".to_owned()));
    let counts = |one: &Finding| {
        (one.name == finding::RIVAL
            || one.kind == FindingKind::Unfit && file.has_members()
            || was_watched && one.name == finding::PRIVILEGES)
            && !one.is_accepted(|name| side.value(name))
    };
    let text = match answer.and_then(|text| Finding::parse_all(&text)) {
        Ok(found) => found.into_iter().find(counts)?.text,
        Err(why) if was_watched => format!(
            "Baton cannot check that no other tool manages it, because `examine` fails: {why}. Correct that, or remove this side"
        ),
        Err(_) => return None,
    };
    Some(format!("{service} in {}: {text}", lease_name(file, side)))
}
