//! The agents of a practice. They are tasks of this process, on a platform that has no way to execute an action.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use baton_agent::attempt::{Action, Assignment, Key, Outcome, Report};
use baton_agent::journal::Fact;
use baton_agent::ledger::{AttemptFiles, Event};
use baton_agent::{Config, Notifier, Piece, Platform, Recovered, Tcp};
use baton_client::{Client, new_request_id};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::script::Values;
use super::world::{World, cut_short};
use crate::commands::run::events::fetch_events;
use crate::local::Cluster;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const SLOTS: u32 = 32;
/// The answer to the probe of a dataset.
const COPY_WITHOUT_LAG: [(&str, &str); 5] =
    [("behind_ms", "0"), ("loss_ms", "0"), ("compared_ms", "0"), ("confirmed", "true"), ("sync", "true")];

pub(crate) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts an agent that works whenever no step has isolated its region.
pub(crate) fn spawn(
    cluster: &Cluster,
    name: String,
    (region, labels): (String, Values),
    world: Arc<Mutex<World>>,
) {
    let config = Config {
        name,
        region,
        labels,
        servers: cluster.servers().to_vec(),
        slots: SLOTS,
        data_dir: Default::default(),
        secrets: Vec::new(),
        faults: Vec::new(),
        supervisor: Vec::new(),
        agent_check: None,
        sentinel: None,
        observe: None,
        certs: None,
    };
    let (client, logs) = (cluster.client().clone(), Arc::default());
    tokio::spawn(async move {
        loop {
            let (place, stops) = (config.name.clone(), Arc::default());
            let recovered = Recovered {
                incarnation: new_request_id(),
                facts: Default::default(),
                place,
                boot: new_request_id(),
            };
            let platform = |notifier| -> Arc<dyn Platform> {
                let (world, logs, stops) = (Arc::clone(&world), Arc::clone(&logs), Arc::clone(&stops));
                Arc::new(PracticePlatform {
                    notifier,
                    client: client.clone(),
                    world,
                    began: Instant::now(),
                    logs,
                    stops,
                })
            };
            tokio::select! {
                _ = baton_agent::run_on(config.clone(), recovered, platform, Arc::new(Tcp), std::future::pending()) => return,
                () = wait_for_isolation(&world, &config.region, true) => lock(&stops).clear(),
            }
            wait_for_isolation(&world, &config.region, false).await;
        }
    });
}

async fn wait_for_isolation(world: &Mutex<World>, region: &str, is_isolated: bool) {
    while lock(world).isolated.contains(region) != is_isolated {
        sleep(POLL_INTERVAL).await;
    }
}

#[derive(Clone)]
struct PracticePlatform {
    notifier: Notifier,
    client: Client,
    world: Arc<Mutex<World>>,
    began: Instant,
    /// Both by token.
    logs: Arc<Mutex<BTreeMap<u64, String>>>,
    stops: Arc<Mutex<BTreeMap<u64, oneshot::Sender<String>>>>,
}

impl PracticePlatform {
    async fn pretend(self, attempt: Assignment, mut stop: oneshot::Receiver<String>) {
        let (began, key) = (Instant::now(), &attempt.key);
        let log = |line: &str| {
            *lock(&self.logs).entry(key.token).or_default() +=
                &format!("1 {} {line}\n", began.elapsed().as_millis())
        };
        log("practice: nothing is executed");
        let has_card = lock(&self.world).has_card(&key.step);
        let timeline =
            if has_card { fetch_events(&self.client, &key.run, 0, false).await.ok() } else { None };
        let (trouble, takes_ms) =
            lock(&self.world).begin(&attempt, &timeline.map(|list| list.events).unwrap_or_default());
        let (mut report, line) = match timeout(Duration::from_millis(takes_ms), &mut stop).await {
            Ok(reason) => cut_short(&attempt, &reason.unwrap_or_default()),
            Err(_) => lock(&self.world).end(&attempt, trouble),
        };
        log(&line);
        if trouble.is_some() {
            report.stdout = line;
        }
        if let (Action::Lasting { lasts_ms, .. }, Outcome::Succeeded) = (&attempt.action, report.outcome) {
            self.notifier.notify(Event::Ready { token: key.token, outputs: report.outputs.clone() });
            let _ = timeout(Duration::from_millis(*lasts_ms), stop).await;
        }
        self.notifier.notify(Event::Ended(report));
    }
}

impl Platform for PracticePlatform {
    fn start(&self, assignment: Assignment) {
        let (stop, stopped) = oneshot::channel();
        lock(&self.stops).insert(assignment.key.token, stop);
        tokio::spawn(self.clone().pretend(assignment, stopped));
    }

    fn end(&self, token: u64, reason: &str) {
        if let Some(stop) = lock(&self.stops).remove(&token) {
            let _ = stop.send(reason.to_owned());
        }
    }

    fn read_output(&self, token: u64, offset: u64, _: usize, answer: Box<dyn FnOnce(Piece) + Send>) {
        let log = lock(&self.logs).get(&token).cloned().unwrap_or_default();
        let lines = usize::try_from(offset).ok().and_then(|offset| log.get(offset..)).unwrap_or_default();
        answer(Piece { is_kept: true, lines: lines.to_owned(), next: log.len() as u64, footprint: None });
    }

    /// Checks of services and of readiness get no result, so they neither change a record nor claim that a plan is ready.
    fn query(&self, query: Assignment, answer: Box<dyn FnOnce(Report) + Send>) {
        let variable = |name| query.environment.get(name).map(String::as_str);
        answer(if variable("BATON_QUERY") == Some("perform") && variable("BATON_READ_ONLY").is_none() {
            let outputs = COPY_WITHOUT_LAG.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
            Report { exit_code: Some(0), outputs, ..Report::bare(query.key, Outcome::Succeeded, "") }
        } else {
            Report::bare(query.key, Outcome::NotStarted, "a practice executes nothing")
        });
    }

    fn boottime_ns(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    // The agent stores nothing, so it inherits no attempts.
    fn journal(&self, token: u64, _: Vec<Fact>) {
        self.notifier.notify(Event::Durable(token));
    }

    fn keep_lease(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn inspect(&self, _: u64) -> io::Result<AttemptFiles> {
        Ok(AttemptFiles::default())
    }

    fn prevent_start(&self, key: Key) {
        self.notifier.notify(Event::Ended(Report::bare(key, Outcome::NotStarted, "it never started")));
    }

    fn end_orphans(&self, key: Key) {
        self.prevent_start(key);
    }

    fn journal_lazily(&self, _: Vec<Fact>) {}

    fn adopt(&self, _: u64) {}

    fn forget(&self, _: u64) {}
}
