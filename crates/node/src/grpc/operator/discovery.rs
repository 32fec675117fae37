//! Asks agents about servers that belong to no service yet.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api::{DiscoverRequest, DiscoverResponse};
use baton_plan::Automation;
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
const STATUS_TIMEOUT: Duration = Duration::from_secs(4);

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

    /// Names the sides without data that run now, and that these files would stop.
    pub(super) async fn foresee_stops(&self, automations: &[&Automation]) -> Handled<Vec<String>> {
        let term = self.require_leader()?;
        let files = automations.iter().filter_map(|automation| match automation {
            Automation::Service(service) => Some((service.about.name.as_str(), service.managed.as_deref()?)),
            _ => None,
        });
        let files = files
            .filter(|(_, file)| !file.has_data() && !file.is_active_active() && !file.has_running_spares);
        Ok(join_all(files.map(|(name, file)| find_stops(&term, name, file))).await.concat())
    }
}

async fn find_stops(term: &LeaderTerm, name: &str, file: &Managed) -> Vec<String> {
    let runs = async |side: &ManagedSide| {
        let role =
            timeout(STATUS_TIMEOUT, ask(term, &side.agent, &file.status, file.values(side, None), "role"));
        Some(role.await.ok()?.ok()?.trim() != "stopped")
    };
    let answers = join_all(file.sides.iter().map(runs)).await;
    let primary_of =
        |name: &str| term.cluster.read(|state| state.service(name)?.1.managed()?.primary.clone());
    let first = file.sides.iter().zip(&answers).find(|(_, runs)| **runs == Some(true));
    let kept = match &file.beside {
        Some(other) => primary_of(other).or_else(|| primary_of(name)),
        None => primary_of(name),
    };
    let kept = kept.or(first.map(|(side, _)| side.region.clone()));
    let others = file.sides.iter().zip(answers).filter(|(side, _)| Some(&side.region) != kept.as_ref());
    let texts = others.filter_map(|(ManagedSide { region, .. }, runs)| match runs {
        Some(true) => {
            Some(format!("{name} runs in {region}, and Baton would stop it there; `spare: running` keeps it"))
        }
        Some(false) => None,
        None => Some(format!("`status` of {name} fails in {region}; if it runs there, Baton would stop it")),
    });
    texts.collect()
}

pub(super) async fn ask(
    term: &LeaderTerm,
    agent: &str,
    probe: &Probe,
    params: BTreeMap<String, String>,
    output: &str,
) -> Result<String, String> {
    let region = params.get("region").cloned();
    let query = verb_query(probe, params).ok_or("its command lacks a value")?;
    let query = match region {
        Some(region) => query.with_region(&region),
        None => query,
    };
    let answer =
        term.questions.query(Lane::Check, agent, &query).await.map_err(|_| "its agent does not answer")?;
    outputs(answer)?.remove(output).ok_or_else(|| "its answer is empty".to_owned())
}
