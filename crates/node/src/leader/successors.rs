//! Delays the stop of a side until its successor has answered. An agent that has just died still has its lease.

use std::collections::BTreeSet;
use std::time::Duration;

use baton_api::{ReadOutput, to_agent};
use baton_engine::command::AttemptKey;
use tokio::time::timeout;

use crate::leader::term::LeaderTerm;

const ASK_INTERVAL: Duration = Duration::from_secs(1);
/// An agent that keeps its lease through so many questions is alive, and too old to answer them.
const MAX_QUESTIONS: usize = 60;

/// Returns when each successor has an agent that has answered, or none that is live. In that case, the guard objects.
pub(crate) async fn await_successors(term: &LeaderTerm, key: &AttemptKey) {
    for _ in 0..MAX_QUESTIONS {
        let mut unheard = term.cluster.read(|state| state.agents_of_successors(key));
        if unheard.is_empty() {
            return;
        }
        let agents: BTreeSet<String> = unheard.iter().flatten().cloned().collect();
        // No attempt has the token 0, so this costs the agent nothing.
        let read = |question| to_agent::Message::ReadOutput(ReadOutput { question, ..ReadOutput::default() });
        let mut asked = term.questions.ask(&agents, read);
        let hear_all = async {
            while !unheard.is_empty()
                && let Some((agent, _)) = asked.answers.recv().await
            {
                unheard.retain(|agents| !agents.contains(&agent));
            }
        };
        if timeout(ASK_INTERVAL, hear_all).await.is_ok() {
            return;
        }
    }
}
