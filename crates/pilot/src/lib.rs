//! Keeps managed services serving. It is pure: the replicated state and the time go in, and the health of a service, its
//! problems and the next orders come out. The engine refuses an unsafe order, so a fault here can cause neither a second
//! writer nor a loss that nobody has accepted.
//!
//! | question | file |
//! |---|---|
//! | What does Baton do next? | `table` |
//! | Does the service serve? Which side could take over? When is a run due again? | `facts` |
//! | What is wrong, and when does that call a person? | `problems` |
//! | How often is `status` asked? When is the permit timed? | `watch` |

mod facts;
mod problems;
mod table;
mod watch;

use baton_engine::managed::{Health, Order, Question, Report};
use baton_engine::readiness::Problem;
use baton_engine::{Stamp, State};

use crate::facts::Facts;
pub use crate::table::{ROWS, Row};
pub use crate::watch::{can_take_over, due_sides};

/// What the pilot makes of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Decision {
    /// How the service is.
    pub health: Health,
    /// When it was first found down, Unix milliseconds.
    pub down_since_wall_ms: Option<i64>,
    /// What is wrong, the most urgent first.
    pub problems: Vec<Problem>,
    /// The first problem that needs a person.
    pub question: Option<Question>,
    /// What shall happen now. A service with handwritten plans gets no orders.
    pub orders: Vec<Order>,
}

/// Judges a service. `None` if it is not registered.
pub fn decide(state: &State, name: &str, now: Stamp) -> Option<Decision> {
    decide_by(&ROWS, state, name, now)
}

/// The same with other rows, so that a search can show why each row is needed.
pub fn decide_by(rows: &[Row], state: &State, name: &str, now: Stamp) -> Option<Decision> {
    let Some(facts) = Facts::of(state, name, now) else { return judge_handwritten(state, name) };
    let findings = problems::find(&facts);
    let health = facts.health(findings.is_empty());
    let question =
        findings.iter().find(|finding| finding.needs_person).map(|finding| finding.question.clone());
    let mut orders = table::orders(rows, &facts);
    orders.extend(report(&facts, health, question.as_ref()).map(Order::Report));
    let since = facts.service.record.down_since.unwrap_or(facts.service.now);
    let problems =
        findings.into_iter().map(|finding| Problem::new(finding.question.text, finding.question.next));
    Some(Decision {
        health,
        down_since_wall_ms: (health == Health::Down).then_some(since.wall_ms),
        problems: problems.collect(),
        question,
        orders,
    })
}

/// The report, if the log lacks it. Each command that continues is paged once, and once more if the service goes down.
fn report(facts: &Facts<'_>, health: Health, question: Option<&Question>) -> Option<Report> {
    let record = facts.service.record;
    let page = question.filter(|question| !record.has_paged(question, health, facts.now_ms)).cloned();
    let is_news = page.is_some() || (health, question.is_some()) != (record.health, record.is_asking);
    is_news.then_some(Report { health, is_asking: question.is_some(), page })
}

fn judge_handwritten(state: &State, name: &str) -> Option<Decision> {
    let (problems, outage_wall_ms) = (state.service_status(name)?.problems, state.outage_wall_ms(name));
    let health = match state.serves(name) {
        Some(true) if problems.is_empty() => Health::Serving,
        Some(true) => Health::Degraded,
        // Only a stop on purpose begins no outage.
        Some(false) if outage_wall_ms.is_none() => Health::Paused,
        Some(false) => Health::Down,
        None => Health::Unknown,
    };
    let down_since_wall_ms = outage_wall_ms.filter(|_| health == Health::Down);
    Some(Decision { health, down_since_wall_ms, problems, question: None, orders: Vec::new() })
}
