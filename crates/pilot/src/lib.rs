//! Keeps managed services serving. It is pure: the replicated state and the time go in, and the health of a service, its
//! problems and the next orders come out. The engine refuses an unsafe order, so a fault here can cause neither a second
//! primary nor a loss that nobody has accepted.
//!
//! | question | file |
//! |---|---|
//! | What does Baton do next? | `table`; `verdict` has the reasons |
//! | Does the primary serve? | `condition` |
//! | Does Baton wait, rescue, promote or ask? | `succession` |
//! | Which side is the best candidate, or why does none qualify? | `candidates` |
//! | What is known of the sides, of the runs, and of the services that it needs? | `facts`, `runs`, `needs` |
//! | How healthy is a service? What do the results of its canary mean? | `health`, `canary` |
//! | Who sends the canary? When does an outage begin and end? | `clients`; `clients::gaps` reads the senders' successes |
//! | What is wrong, and when does that call a person? | `problems`; `handwritten` for services with plans of their own |
//! | When is `examine` asked? What do its findings mean for the health? | `examination` |
//! | Which side does a restart take next? When does it stop? | `restart` |
//! | Where should an entry point lead, and where does it? | `entry_points` |
//! | What can a person do now? Is waiting better? | `offers` |
//! | What is Baton doing for a service? | `work` |
//! | Which side of an active-active service gets traffic? | `traffic` |
//! | How often is `status` asked? When is the permit timed? | `polling` |
//! | What would Baton have done for a watched service? | `watch` |

mod canary;
mod candidates;
mod clients;
mod concern;
mod condition;
mod entry_points;
mod examination;
mod facts;
mod handwritten;
mod health;
mod needs;
mod offers;
mod polling;
mod problems;
mod restart;
mod runs;
mod succession;
mod table;
mod traffic;
mod verdict;
mod watch;
mod work;

use baton_engine::managed::{Health, Order, Question, Report, Topology};
use baton_engine::readiness::Problem;
use baton_engine::{Stamp, State};

pub use crate::clients::{Sample, client_news, lapse_news, senders};
pub use crate::condition::HANG_LOSS_MS;
pub use crate::entry_points::{PoolerOrder, Sighting, describe_entry_point, pooler_order};
pub use crate::examination::{due_examinations, notes, own_prepare, possible_examinations};
use crate::facts::Facts;
use crate::health::Judged;
pub use crate::offers::offers;
pub use crate::polling::{can_take_over, due_sides};
pub use crate::restart::describe_restart;
pub use crate::succession::{due_transfer, replica_to_rescue};
pub use crate::table::{ROWS, Row};
pub use crate::traffic::{TRAFFIC_ROWS, risks_of_draining};
pub use crate::watch::lapse_order;
pub use crate::work::work;

/// What the pilot makes of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Decision {
    /// How the service is.
    pub health: Health,
    /// When its outage began, Unix milliseconds.
    pub down_since_wall_ms: Option<i64>,
    /// What is wrong, the most urgent first.
    pub problems: Vec<Problem>,
    /// The first problem that needs a person.
    pub question: Option<Question>,
    /// Baton does something that can help, so a person should wait.
    pub is_handled: bool,
    /// What shall happen now. A service with handwritten plans gets no orders.
    pub orders: Vec<Order>,
}

/// Judges a service. `None` if it is not registered.
pub fn decide(state: &State, name: &str, now: Stamp) -> Option<Decision> {
    decide_by(rows_of(state, name)?, state, name, now)
}

fn rows_of(state: &State, name: &str) -> Option<&'static [Row]> {
    Some(if Topology::of(state.service(name)?.0) == Some(Topology::ActiveActive) {
        &TRAFFIC_ROWS
    } else {
        &ROWS
    })
}

/// One line with the rows that apply to a managed service, and their reasons.
pub fn explain(state: &State, name: &str, now: Stamp) -> Option<String> {
    let rulings = table::consult(rows_of(state, name)?, &Facts::of(state, name, now)?.if_managed()?);
    Some(Vec::from_iter(rulings.iter().map(ToString::to_string)).join("; "))
}

/// The same with other rows, so that a search can show why each row is needed.
pub fn decide_by(rows: &[Row], state: &State, name: &str, now: Stamp) -> Option<Decision> {
    let judged = Judged::of(state, name, now)?;
    let health = judged.health();
    let mut orders = Vec::new();
    let (mut concerns, rulings) = match &judged {
        Judged::Managed(facts) if facts.service.file.is_watched => {
            orders = watch::orders(rows, facts)?;
            (problems::of_watched(facts), Vec::new())
        }
        Judged::Managed(facts) | Judged::ActiveActive(facts) => {
            let rulings = table::consult(rows, facts);
            (problems::find(facts, rulings[0].why), rulings)
        }
        Judged::Handwritten(one) => (one.concerns(), Vec::new()),
    };
    let question = concerns.iter().find(|one| one.needs_person).map(|one| one.question.clone());
    // No older question may hide an outage.
    let outages = concerns.len().min(usize::from(health == Health::Down));
    concerns[outages..].sort_by_key(|concern| !concern.needs_person);
    let problems = Vec::from_iter(concerns.into_iter().map(|concern| Problem {
        region: concern.region,
        ..Problem::new(concern.question.text, concern.question.next)
    }));
    let health = match health {
        Health::Serving if !problems.is_empty() => Health::Degraded,
        health => health,
    };
    let is_helping = match &judged {
        Judged::Managed(facts) | Judged::ActiveActive(facts) => offers::is_helping(facts, &rulings),
        Judged::Handwritten(_) => !work(state, name).is_empty(),
    };
    let is_handled = is_helping && question.is_none();
    orders.extend(rulings.into_iter().flat_map(|ruling| ruling.orders));
    if let Judged::Managed(facts) | Judged::ActiveActive(facts) = &judged {
        // The times in the log decide about failovers, on which entry points have no influence.
        let of_servers = match judged.health_of_servers() {
            _ if health != Health::Down => health,
            Health::Serving => Health::Degraded,
            own => own,
        };
        orders.extend(report(facts, of_servers, question.as_ref()).map(Order::Report));
    }
    let outage = state.service(name)?.1.clients().open_outage().map(|outage| outage.began_wall_ms);
    let down_since_wall_ms = match health {
        Health::Down => Some(outage.or_else(|| state.outage_wall_ms(name)).unwrap_or(now.wall_ms)),
        // A second fault can hide the service, and ends no outage.
        Health::Unknown => outage,
        _ => None,
    };
    Some(Decision { health, down_since_wall_ms, problems, question, is_handled, orders })
}

/// The report, if the log lacks it. Each command that continues is paged once, and once more if the service goes down.
fn report(facts: &Facts<'_>, health: Health, question: Option<&Question>) -> Option<Report> {
    let record = facts.service.record;
    let page = question.filter(|question| !record.has_paged(question, health, facts.now_ms)).cloned();
    let is_news = page.is_some() || (health, question.is_some()) != (record.health, record.is_asking);
    is_news.then_some(Report { health, is_asking: question.is_some(), page })
}
