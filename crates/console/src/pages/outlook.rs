//! The services and the readiness of plans, for the overview. With many services, reading them is slow, so it happens in the
//! background and never delays a question.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use baton_client::view::{PlanReadiness, ReadinessList, Service};
use baton_client::{Client, Error};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::readiness;
use crate::feeds::PAUSE_FACTOR;

/// After this time, a new page is shown without the first answer.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Asking a busy coordinator again would only add to its work.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Outlook {
    /// Worst first. `None` while no coordinator has answered.
    pub(super) services: Option<Vec<Service>>,
    pub(super) readiness: ReadinessList,
    /// The runs whose locks keep plans from being checked.
    pub(super) lock_holders: BTreeSet<String>,
}

impl Outlook {
    /// A recovery holds the locks of all plans for its services. That is one fact, and not a fault of each plan.
    fn new(mut services: Vec<Service>, mut readiness: ReadinessList, holders: &BTreeSet<String>) -> Outlook {
        let recoveries = services.iter_mut().flat_map(|service| service.if_lost.values_mut());
        let plans = readiness.plans.iter_mut().chain(recoveries);
        let lock_holders = plans.filter_map(|plan| take_lock_problem(plan, holders)).collect();
        baton_report::services::sort(&mut services);
        Outlook { services: Some(services), readiness, lock_holders }
    }

    /// Fetches it, and keeps it up to date until the last receiver is dropped.
    pub(super) async fn follow(client: &Client) -> watch::Receiver<Arc<Outlook>> {
        let client = client.clone().with_deadline(READ_TIMEOUT).with_attempt(READ_TIMEOUT);
        let (sender, mut receiver) = watch::channel(Arc::default());
        tokio::spawn(async move {
            while !sender.is_closed() {
                let began = Instant::now();
                let (services, readiness, locks) = tokio::join!(
                    client.list_services(true),
                    readiness::fetch(&client),
                    client.list_locks(true)
                );
                // A coordinator of an older release refuses the request.
                if !services.as_ref().is_err_and(Error::is_no_quorum) {
                    let holders =
                        locks.into_iter().flat_map(|list| list.locks).map(|lock| lock.run).collect();
                    sender.send_replace(Arc::new(Outlook::new(
                        services.unwrap_or_default().services,
                        readiness,
                        &holders,
                    )));
                }
                sleep((began.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, MAX_PAUSE)).await;
            }
        });
        let _ = timeout(FIRST_ANSWER_TIMEOUT, receiver.changed()).await;
        receiver
    }
}

/// Removes the problem whose remedy is to look at one of these runs, and returns that run.
fn take_lock_problem(plan: &mut PlanReadiness, holders: &BTreeSet<String>) -> Option<String> {
    let (at, run) = plan.problems.iter().enumerate().find_map(|(at, problem)| {
        let run = problem.next.strip_prefix("baton run show ").filter(|_| problem.step.is_none())?;
        Some((at, holders.get(run)?))
    })?;
    plan.problems.remove(at);
    plan.ready = plan.ready.filter(|_| !plan.problems.is_empty());
    Some(run.clone())
}
