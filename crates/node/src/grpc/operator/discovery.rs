//! Asks agents about servers that belong to no service yet.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api::{DiscoverRequest, DiscoverResponse};
use baton_plan::Automation;
use baton_plan::finding::{self, Finding};
use baton_plan::managed::{Managed, ManagedSide};
use baton_plan::plan::{Command, Probe};
use futures::future::join_all;
use tokio::time::timeout;
use tonic::Status;

use super::{Handled, OperatorService};
use crate::leader::questions::Lane;
use crate::leader::sides::{outputs, verb_query};
use crate::leader::term::LeaderTerm;

const DISCOVER: &str = r#"exec "$BATON_PROGRAM" driver host discover"#;
const DISCOVER_TIMEOUT_MS: u64 = 40_000;
const MAX_QUESTION_BYTES: usize = 64 << 10;
/// A side that takes longer gets the finding once its service is registered.
const RIVAL_TIMEOUT: Duration = Duration::from_secs(4);

impl OperatorService {
    pub(super) async fn handle_discover(&self, request: DiscoverRequest) -> Handled<DiscoverResponse> {
        let term = self.require_leader()?;
        if request.question.len() > MAX_QUESTION_BYTES {
            return Err(Status::invalid_argument(
                "there are too many servers to try; write their files by hand",
            ));
        }
        let probe = Probe { command: Command::Shell(DISCOVER.into()), timeout_ms: DISCOVER_TIMEOUT_MS };
        let params = BTreeMap::from([("question".to_owned(), request.question)]);
        let agents = self.cluster.read(|state| Vec::from_iter(state.agents.by_name.keys().cloned()));
        let answers =
            join_all(agents.iter().map(|agent| ask(&term, agent, &probe, params.clone(), "answer"))).await;
        let mut response = DiscoverResponse::default();
        for (agent, answer) in agents.into_iter().zip(answers) {
            match answer {
                Ok(text) => response.answers.insert(agent, text),
                Err(why) => response.failures.insert(agent, why),
            };
        }
        Ok(response)
    }

    /// Refuses new services whose servers another program fails over.
    pub(super) async fn require_no_rival(&self, automations: &[&Automation]) -> Result<(), Status> {
        let (term, mut questions) = (self.require_leader()?, Vec::new());
        for automation in automations {
            if let Automation::Service(service) = automation
                && let Some(file) = &service.managed
                && self.cluster.read(|state| state.managed(&service.about.name, state.stamp).is_none())
            {
                for side in &file.sides {
                    questions.push(find_rival(&term, &service.about.name, file, side));
                }
            }
        }
        join_all(questions)
            .await
            .into_iter()
            .flatten()
            .next()
            .map_or(Ok(()), |text| Err(Status::aborted(text)))
    }
}

async fn find_rival(term: &LeaderTerm, service: &str, file: &Managed, side: &ManagedSide) -> Option<String> {
    let mut params = file.values(side, None);
    params.insert(finding::IS_NEW.to_owned(), true.to_string());
    let answer =
        timeout(RIVAL_TIMEOUT, ask(term, &side.agent, file.examine.as_ref()?, params, finding::OUTPUT));
    let found = Finding::parse_all(&answer.await.ok()?.ok()?).ok()?;
    let rival = found
        .into_iter()
        .find(|one| one.name == finding::RIVAL && !one.is_accepted(|name| side.value(name)))?;
    Some(format!("nothing was applied: {service} in {}: {}", side.region, rival.text))
}

async fn ask(
    term: &LeaderTerm,
    agent: &str,
    probe: &Probe,
    params: BTreeMap<String, String>,
    output: &str,
) -> Result<String, String> {
    let query = verb_query(probe, params).ok_or("its command lacks a value")?;
    let answer =
        term.questions.query(Lane::Check, agent, &query).await.map_err(|_| "its agent does not answer")?;
    outputs(answer)?.remove(output).ok_or_else(|| "its answer is empty".to_owned())
}
