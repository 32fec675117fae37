//! Sends questions to connected agents and collects their answers, without the log. Examples are a step's output and
//! checks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use baton_api::{ToAgent, from_agent, to_agent};
use baton_engine::effect::{Query, QueryAnswer, Unanswered};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{Instant, timeout};
use tonic::Status;

use crate::grpc::convert;
use crate::locks::lock;

/// Further queries in one lane of an agent wait here, so that their timeouts do not run.
const MAX_QUERIES_PER_LANE: usize = 8;
/// How long an answer may take beyond the timeout of its action.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a query that waits for its answer checks that the session is still open.
const SESSION_CHECK_INTERVAL: Duration = Duration::from_millis(500);

type Outgoing = Result<ToAgent, Status>;

/// An agent's name and its answer.
pub(crate) type Answer = (String, from_agent::Message);

/// The purpose of a query. It never waits for queries with another purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lane {
    /// A run waits for it.
    Run,
    /// The regular measurement of a copy.
    Measurement,
    /// The check of a service.
    Service,
    /// The check of readiness.
    Check,
}

/// The questions of one leader term.
#[derive(Default)]
pub(crate) struct Questions(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    agents: BTreeMap<String, Connection>,
    last: u64,
    open: BTreeMap<u64, mpsc::UnboundedSender<Answer>>,
}

#[derive(Clone)]
struct Connection {
    /// Weak, so that a session that is over does not stay open.
    outgoing: mpsc::WeakSender<Outgoing>,
    /// By lane, one permit for each query that may run. `None` if the agent's release has no queries.
    queries: Option<Arc<[Semaphore; 4]>>,
}

impl Connection {
    fn is_open(&self) -> bool {
        self.outgoing.upgrade().is_some_and(|outgoing| !outgoing.is_closed())
    }
}

/// An open question. Answers that come after it is dropped are ignored.
pub(crate) struct OpenQuestion<'a> {
    questions: &'a Questions,
    number: u64,
    /// The answers, in the order in which they come.
    pub(crate) answers: mpsc::UnboundedReceiver<Answer>,
}

impl Questions {
    /// Registers an agent's session for questions. It replaces an earlier one.
    pub(crate) fn connect(&self, agent: &str, outgoing: &mpsc::Sender<Outgoing>, answers_queries: bool) {
        let queries =
            answers_queries.then(|| Arc::new(std::array::from_fn(|_| Semaphore::new(MAX_QUERIES_PER_LANE))));
        lock(&self.0).agents.insert(agent.to_owned(), Connection { outgoing: outgoing.downgrade(), queries });
    }

    /// Lets an agent run one action outside of any run, and waits for the result.
    pub(crate) async fn query(
        &self,
        lane: Lane,
        agent: &str,
        query: &Query,
    ) -> Result<QueryAnswer, Unanswered> {
        let connection = lock(&self.0).agents.get(agent).cloned();
        let connection = connection.filter(Connection::is_open).ok_or(Unanswered::NotConnected)?;
        let _permit = connection.queries.as_ref().ok_or(Unanswered::OldAgent)?[lane as usize].acquire().await;
        let mut open = self.ask(&BTreeSet::from([agent.to_owned()]), |number| convert::query(number, query));
        let (sent, limit) = (Instant::now(), Duration::from_millis(query.timeout_ms) + ANSWER_TIMEOUT);
        while sent.elapsed() < limit {
            match timeout(SESSION_CHECK_INTERVAL, open.answers.recv()).await {
                Ok(Some((sender, from_agent::Message::QueryAnswer(answer)))) if sender == agent => {
                    return convert::query_answer(answer);
                }
                _ if !connection.is_open() => return Err(Unanswered::NotConnected),
                _ => {}
            }
        }
        Err(Unanswered::Silent)
    }

    /// Passes an agent's answer to the caller that asked the question with this number.
    pub(crate) fn answer(&self, agent: &str, number: u64, message: from_agent::Message) {
        if let Some(asker) = lock(&self.0).open.get(&number) {
            // The asker may have given up.
            let _ = asker.send((agent.to_owned(), message));
        }
    }

    /// Asks these agents. `message` gets the number of the question.
    pub(crate) fn ask(
        &self,
        agents: &BTreeSet<String>,
        message: impl Fn(u64) -> to_agent::Message,
    ) -> OpenQuestion<'_> {
        let (asker, answers) = mpsc::unbounded_channel();
        let mut inner = lock(&self.0);
        inner.last += 1;
        let number = inner.last;
        inner.open.insert(number, asker);
        let connected = agents.iter().filter_map(|agent| inner.agents.get(agent)?.outgoing.upgrade());
        for outgoing in connected {
            // An agent whose queue is full or closed counts as silent.
            let _ = outgoing.try_send(Ok(ToAgent { message: Some(message(number)) }));
        }
        drop(inner);
        OpenQuestion { questions: self, number, answers }
    }
}

impl Drop for OpenQuestion<'_> {
    fn drop(&mut self) {
        lock(&self.questions.0).open.remove(&self.number);
    }
}
