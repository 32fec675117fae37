//! Watches the sides of managed services, and proposes what the pilot decides.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use baton_engine::managed::{EntryPoint, Order};
use baton_engine::{Command, Stamp, State};
use baton_storage::log::random_id;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::leader::pace::Pace;
use crate::leader::propose::ProposeError;
use crate::leader::sides::{SideQuestion, due_questions};
use crate::leader::term::LeaderTerm;
use crate::leader::{entry_points, maintenance, rescue};

/// The longest time between two rounds. An entry of the log begins the next one sooner.
const ROUND_INTERVAL: Duration = Duration::from_millis(100);
/// The leader rests for this many times as long as a round took, and at least for the shortest interval.
const REST_FACTOR: u32 = 30;
/// The same while clients wait for a service.
const URGENT_REST_FACTOR: u32 = 6;
const MAX_REST: Duration = Duration::from_secs(1);
const MIN_ROUND_INTERVAL: Duration = Duration::from_millis(2);
/// The pause after an order that was refused, or a question that got no answer.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Each subject has at most one task at a time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Orders { service: String },
    Side(SideQuestion),
    Rescue { service: String },
    EntryPoint { service: String, entry_point: EntryPoint },
}

#[derive(Default)]
struct Tasks {
    busy: BTreeSet<Subject>,
    running: JoinSet<Subject>,
}

impl Tasks {
    /// Does nothing while the subject is busy. It stays so for a moment if its work has no result.
    fn start(&mut self, subject: Subject, work: impl Future<Output = Option<()>> + Send + 'static) {
        if self.busy.insert(subject.clone()) {
            self.running.spawn(async move {
                if work.await.is_none() {
                    sleep(RETRY_INTERVAL).await;
                }
                subject
            });
        }
    }
}

/// Steers all managed services while this coordinator leads.
pub(super) async fn follow(term: &Arc<LeaderTerm>) {
    let (mut tasks, mut pace) = (Tasks::default(), Pace::default());
    let mut applied = term.cluster.machine().applied();
    loop {
        while let Some(Ok(subject)) = tasks.running.try_join_next() {
            tasks.busy.remove(&subject);
        }
        applied.borrow_and_update();
        let (names, now) = (term.cluster.read(managed_names), term.clock.now());
        let urgent = pace.run(|| names.iter().filter(|name| attend(term, name, now, &mut tasks)).count());
        let factor = if urgent > 0 { URGENT_REST_FACTOR } else { REST_FACTOR };
        let shortest = if names.is_empty() { RETRY_INTERVAL } else { MIN_ROUND_INTERVAL };
        sleep(pace.rest(factor, shortest, MAX_REST)).await;
        tokio::select! {
            _ = timeout(ROUND_INTERVAL, applied.changed()) => {}
            // A question must be later than the entry, by the clock's whole milliseconds.
            () = term.outdated.news.notified() => sleep(Duration::from_millis(1)).await,
        }
    }
}

/// Starts the work that is due for one service. True if its clients may be waiting.
fn attend(term: &Arc<LeaderTerm>, name: &str, now: Stamp, tasks: &mut Tasks) -> bool {
    let (questions, transfer, entry_points, steering, is_urgent) = term.cluster.read(|state| {
        let record = state.service(name).and_then(|(_, record)| record.managed());
        (
            due_questions(state, &term.outdated, name, now),
            baton_pilot::due_transfer(state, name, now),
            entry_points::due(term, state, name, now),
            decide(state, name, now),
            record.is_some_and(|record| record.down_since.is_some() || !record.tasks.is_empty()),
        )
    });
    let owned = || (Arc::clone(term), name.to_owned());
    for question in questions {
        let term = Arc::clone(term);
        tasks.start(Subject::Side(question.clone()), async move { question.ask(&term).await });
    }
    if let Some(transfer) = transfer
        && tasks.busy.iter().filter(|subject| matches!(subject, Subject::Rescue { .. })).count()
            < rescue::MAX_TRANSFERS
    {
        let (term, service) = owned();
        tasks.start(Subject::Rescue { service: service.clone() }, async move {
            rescue::carry_out(&term, &service, transfer).await
        });
    }
    for entry_point in entry_points {
        let (term, service) = owned();
        tasks.start(
            Subject::EntryPoint { service: service.clone(), entry_point: entry_point.clone() },
            async move { entry_points::attend(&term, &service, &entry_point).await },
        );
    }
    if let Some(steering) = steering {
        let (term, service) = owned();
        tasks.start(Subject::Orders { service: service.clone() }, async move {
            steer(&term, &service, steering).await;
            Some(())
        });
    }
    is_urgent
}

fn managed_names(state: &State) -> Vec<String> {
    let managed = state.automations.services().filter(|service| service.managed.is_some());
    managed.map(|service| service.about.name.clone()).collect()
}

/// The pilot's orders for one generation of a service.
struct Steering {
    generation: u64,
    orders: Vec<Order>,
    why: String,
}

fn decide(state: &State, name: &str, now: Stamp) -> Option<Steering> {
    let orders = baton_pilot::decide(state, name, now)?.orders;
    if orders.is_empty() {
        return None;
    }
    Some(Steering {
        generation: state.service(name)?.1.generation,
        orders,
        why: baton_pilot::explain(state, name, now)?,
    })
}

async fn steer(term: &LeaderTerm, service: &str, Steering { generation, orders, why }: Steering) {
    let Ok(salt) = random_id() else { return };
    let checked = orders.into_iter().map(|order| maintenance::spare_quorum(term, service, order));
    let orders = Vec::from_iter(futures::future::join_all(checked).await.into_iter().flatten());
    if orders.is_empty() {
        return sleep(RETRY_INTERVAL).await;
    }
    let command = Command::Steer { service: service.to_owned(), generation, orders: orders.clone(), salt };
    match term.proposer.propose(command).await {
        Ok(_) => tracing::info!(service, ?orders, why, "steers a service"),
        Err(ProposeError::Rejected(baton_engine::Rejection::NotCurrent(_))) => return,
        Err(ProposeError::NotLeader) => {}
        Err(error) => tracing::warn!(service, ?orders, %error, "cannot steer a service"),
    }
    // An order that changes nothing yet, because it waits for a keeper, would otherwise be repeated at once.
    if term
        .cluster
        .read(|state| state.service(service).is_some_and(|(_, record)| record.generation == generation))
        && orders.iter().any(|order| !matches!(order, Order::Report(_)))
    {
        sleep(RETRY_INTERVAL).await;
    }
}
