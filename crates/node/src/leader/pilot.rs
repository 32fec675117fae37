//! Asks the sides of managed services for their `status`, and proposes what the pilot decides.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use baton_engine::effect::{Purpose, Query};
use baton_engine::managed::{Order, Status, Topology};
use baton_engine::{Command, Stamp, State};
use baton_plan::params::ParamScope;
use baton_storage::log::random_id;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::leader::propose::ProposeError;
use crate::leader::questions::Lane;
use crate::leader::term::LeaderTerm;

/// The longest time between two rounds. An entry of the log begins the next one sooner.
const ROUND_INTERVAL: Duration = Duration::from_millis(100);
/// The leader rests for this many times as long as a round took, and at least for the shortest interval.
const REST_FACTOR: u32 = 10;
const MIN_ROUND_INTERVAL: Duration = Duration::from_millis(2);
/// The pause after an order that was refused, or a question that got no answer.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Each subject has at most one task at a time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Orders {
        service: String,
    },
    /// The agent is part of it, so that a question to a dead agent does not hold up the one to its replacement.
    Status {
        service: String,
        region: String,
        agent: String,
    },
}

/// Steers all managed services while this coordinator leads.
pub(super) async fn follow(term: &Arc<LeaderTerm>) {
    let (mut busy, mut tasks) = (BTreeSet::<Subject>::new(), JoinSet::new());
    let mut applied = term.cluster.machine().applied();
    loop {
        while let Some(Ok(subject)) = tasks.try_join_next() {
            busy.remove(&subject);
        }
        let (began, now) = (Instant::now(), term.clock.now());
        applied.borrow_and_update();
        let names = term.cluster.read(managed_names);
        for name in &names {
            let (sides, steering) = term.cluster.read(|state| {
                let sides = baton_pilot::due_sides(state, name, now).into_iter().filter_map(|region| {
                    let agent = state.managed(name, now)?.asked_agent(region)?;
                    Some((region.to_owned(), agent.join.instance.agent.clone()))
                });
                (Vec::from_iter(sides), decide(state, name, now))
            });
            for (region, agent) in sides {
                let subject =
                    Subject::Status { service: name.clone(), region: region.clone(), agent: agent.clone() };
                let (term, name) = (Arc::clone(term), name.clone());
                if busy.insert(subject.clone()) {
                    tasks.spawn(async move {
                        if record_status(&term, &name, region, &agent).await.is_none() {
                            sleep(RETRY_INTERVAL).await;
                        }
                        subject
                    });
                }
            }
            let (term, name, subject) =
                (Arc::clone(term), name.clone(), Subject::Orders { service: name.clone() });
            if let Some(steering) = steering
                && busy.insert(subject.clone())
            {
                tasks.spawn(async move {
                    steer(&term, &name, steering).await;
                    subject
                });
            }
        }
        sleep((began.elapsed() * REST_FACTOR).max(if names.is_empty() {
            RETRY_INTERVAL
        } else {
            MIN_ROUND_INTERVAL
        }))
        .await;
        let _ = timeout(ROUND_INTERVAL, applied.changed()).await;
    }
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

/// `None` if the agent has not answered. The pilot notices that by the age of the last answer.
async fn record_status(term: &LeaderTerm, service: &str, region: String, agent: &str) -> Option<()> {
    let asked = term.clock.now();
    let (query, topology) = term.cluster.read(|state| status_query(state, service, &region, agent, asked))?;
    let answer = term.questions.query(Lane::Service, agent, &query).await.ok()?;
    let answer = match answer.exit_code {
        _ if answer.succeeded => Status::parse(&answer.outputs, topology),
        Some(code) => Err(format!("it exited with code {code}: {}", answer.message)),
        None => Err(answer.message),
    };
    let command = Command::RecordStatus { service: service.to_owned(), region, asked, answer };
    term.proposer.propose(command).await.ok().map(drop)
}

fn status_query(
    state: &State,
    name: &str,
    region: &str,
    agent: &str,
    now: Stamp,
) -> Option<(Query, Topology)> {
    let service = state.managed(name, now)?;
    let (side, status) = (service.file.side(region)?, &service.file.status);
    let params = service.file.values(side, service.writer());
    let query = Query::new(&status.command, Purpose::Perform, status.timeout_ms, |text| {
        text.render(&ParamScope(&params))
    });
    Some((
        query.ok()?.with_params(params).with_region(&state.agents.by_name.get(agent)?.join.region),
        service.topology,
    ))
}
