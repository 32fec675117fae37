//! The answers of agents, kept so that a check that many steps and plans share runs once on each agent.

use std::collections::{BTreeMap, BTreeSet};

use baton_engine::effect::{Query, QueryAnswer, Unanswered};
use futures::future::join_all;

use crate::leader::questions::{Lane, Questions};

/// How many checks an agent runs at the same time.
const MAX_PER_AGENT: usize = 4;
/// How many agents run checks at the same time, because they may all log in to the same target.
const MAX_AGENTS: usize = 16;
/// Beyond this number, answers that are too old for the current check are dropped.
const MAX_KEPT: usize = 20_000;

type Answer = Result<QueryAnswer, Unanswered>;

/// By agent and query: the cluster time of the question, and the answer.
#[derive(Default)]
pub(super) struct Answers(BTreeMap<String, BTreeMap<Query, (u64, Answer)>>);

impl Answers {
    pub(super) fn get(&self, agent: &str, query: &Query) -> Answer {
        let answer = self.0.get(agent).and_then(|answers| answers.get(query));
        answer.map_or(Err(Unanswered::Silent), |(_, answer)| answer.clone())
    }

    /// Sends the queries that were not sent since `fresh_ms`.
    pub(super) async fn refresh<'a>(
        &mut self,
        questions: &Questions,
        queries: impl Iterator<Item = (&'a str, &'a Query)>,
        fresh_ms: u64,
        now_ms: u64,
    ) {
        if self.0.values().map(BTreeMap::len).sum::<usize>() > MAX_KEPT {
            self.0.values_mut().for_each(|answers| answers.retain(|_, (asked_ms, _)| *asked_ms >= fresh_ms));
        }
        let mut due = BTreeMap::<&str, BTreeSet<&Query>>::new();
        for (agent, query) in queries {
            let known = self.0.get(agent).and_then(|answers| answers.get(query));
            if known.is_none_or(|(asked_ms, _)| *asked_ms < fresh_ms) {
                due.entry(agent).or_default().insert(query);
            }
        }
        let due: Vec<(&str, Vec<&Query>)> =
            due.into_iter().map(|(agent, queries)| (agent, Vec::from_iter(queries))).collect();
        for agents in due.chunks(MAX_AGENTS) {
            let asked: Vec<_> =
                agents.iter().map(|(agent, queries)| ask(questions, agent, queries)).collect();
            for ((agent, queries), answers) in agents.iter().zip(join_all(asked).await) {
                let answers =
                    queries.iter().zip(answers).map(|(query, answer)| ((*query).clone(), (now_ms, answer)));
                self.0.entry((*agent).to_owned()).or_default().extend(answers);
            }
        }
    }
}

/// The answers in the order of the queries. An agent that is silent is not asked further.
async fn ask(questions: &Questions, agent: &str, queries: &[&Query]) -> Vec<Answer> {
    let mut answers = Vec::new();
    for some in queries.chunks(MAX_PER_AGENT) {
        let asked: Vec<_> = some.iter().map(|query| questions.query(Lane::Check, agent, query)).collect();
        let new = join_all(asked).await;
        let is_silent = new.contains(&Err(Unanswered::Silent));
        answers.extend(new);
        if is_silent {
            break;
        }
    }
    answers.resize(queries.len(), Err(Unanswered::Silent));
    answers
}
