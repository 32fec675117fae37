//! Sends the canaries that the leader names. They have a thread of their own, so that they never delay a renewal.

mod counts;
mod trace;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;
use std::{io, thread};

use baton_api::CanaryReports;
use futures::future::join_all;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};
use tokio::task::{AbortHandle, JoinSet, LocalSet};
use tokio::time::{Instant, MissedTickBehavior, interval, interval_at, timeout};

use self::trace::Trace;
use crate::actions::canary::{NativeCanary, RequestError};
use crate::attempt::{Assignment, Outcome};
use crate::os::host::boottime_ns;
use crate::os::open_files;
use crate::query::{Queries, failure_message};

const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// A sender that has stood still for this long begins anew, or its own pause would count as a gap of the service.
const MAX_PAUSE_MS: u64 = 3000;
/// The oldest open request gets its whole timeout, so a slow server still succeeds. The others make room after this time,
/// or after two intervals.
const MIN_PATIENCE: Duration = Duration::from_secs(1);
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(2);
/// The open files that steps and the journal may need, and those of one canary of a service.
const RESERVED_FILES: u64 = 512;
const FILES_PER_CANARY: u64 = 6;

/// One canary, as the leader has named it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CanaryOrder {
    pub(crate) name: String,
    pub(crate) revision: u64,
    pub(crate) sender: String,
    pub(crate) targets: BTreeMap<String, Assignment>,
    pub(crate) interval: Duration,
    pub(crate) is_drill: bool,
    /// By region: the addresses that are tried while the requests fail.
    pub(crate) successors: BTreeMap<String, String>,
}

/// The names of all canaries, and those that are new or have changed.
pub(crate) type CanaryOrders = (Vec<String>, Vec<CanaryOrder>);

/// The canaries of an agent.
pub(crate) struct Canaries {
    pub(crate) orders: mpsc::UnboundedSender<CanaryOrders>,
    pub(crate) reports: watch::Receiver<CanaryReports>,
}

struct Running {
    order: Rc<CanaryOrder>,
    trace: Rc<RefCell<Trace>>,
    /// When the thread was last seen to run.
    awake_ms: u64,
    /// Dropping them ends the requests.
    _targets: JoinSet<()>,
}

impl Canaries {
    /// Starts the thread, which ends with the returned value. `queries` runs the requests that are processes.
    pub(crate) fn start(queries: Queries) -> io::Result<Canaries> {
        let ((orders, received), (published, reports)) =
            (mpsc::unbounded_channel(), watch::channel(Default::default()));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        thread::Builder::new().name("canaries".into()).spawn(move || {
            LocalSet::new().block_on(&runtime, follow(received, published, Rc::new(queries)))
        })?;
        Ok(Canaries { orders, reports })
    }
}

fn now_ms() -> u64 {
    boottime_ns() / 1_000_000
}

async fn follow(
    mut orders: mpsc::UnboundedReceiver<CanaryOrders>,
    reports: watch::Sender<CanaryReports>,
    queries: Rc<Queries>,
) {
    let mut running = BTreeMap::<String, Running>::new();
    let mut ticks = interval(REPORT_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            received = orders.recv() => {
                let Some((names, changed)) = received else { return };
                running = names.iter().filter_map(|name| running.remove_entry(name)).collect();
                changed.into_iter().for_each(|order| obey(&mut running, order, &queries));
            }
            _ = ticks.tick(), if !running.is_empty() => {
                restart_paused(&mut running, now_ms(), &queries);
                let now_ms = now_ms();
                let all = running.iter().map(|(name, one)| (name.clone(), one.trace.borrow().report(one.order.revision, now_ms)));
                reports.send_replace(CanaryReports { canaries: all.collect() });
            }
        }
    }
}

/// A drill keeps its pause as a gap, because it has to prove that there was none.
fn restart_paused(running: &mut BTreeMap<String, Running>, now_ms: u64, queries: &Rc<Queries>) {
    let has_paused = |_: &String, one: &mut Running| {
        now_ms >= std::mem::replace(&mut one.awake_ms, now_ms) + MAX_PAUSE_MS && !one.order.is_drill
    };
    for (_, paused) in Vec::from_iter(running.extract_if(.., has_paused)) {
        obey(running, CanaryOrder::clone(&paused.order), queries);
    }
}

fn obey(running: &mut BTreeMap<String, Running>, order: CanaryOrder, queries: &Rc<Queries>) {
    if running.get(&order.name).is_some_and(|known| *known.order == order) {
        return;
    }
    let new =
        || Rc::new(RefCell::new(Trace::new(order.interval.as_millis() as u64, order.is_drill, now_ms())));
    let known = running.remove(&order.name);
    let is_same_request = known.as_ref().is_some_and(|known| known.order.revision == order.revision);
    let has_same_targets =
        known.as_ref().is_some_and(|known| known.order.targets.keys().eq(order.targets.keys()));
    let awake_ms = known.as_ref().map_or_else(now_ms, |known| known.awake_ms);
    let (trace, order) = (known.map_or_else(new, |known| known.trace), Rc::new(order));
    if !is_same_request {
        trace.borrow_mut().forget_counts();
    }
    if !is_same_request || !has_same_targets {
        trace.borrow_mut().aim(order.targets.keys(), now_ms());
    }
    let has_room = open_files::allow(RESERVED_FILES + FILES_PER_CANARY * running.len() as u64);
    let mut targets = JoinSet::new();
    for (name, request) in &order.targets {
        let target = Target {
            name: name.clone(),
            native: NativeCanary::of(request, &order.name, &order.sender),
            order: Rc::clone(&order),
            trace: Rc::clone(&trace),
            queries: Rc::clone(queries),
            has_room,
        };
        targets.spawn_local(Rc::new(target).ask_regularly());
    }
    running.insert(order.name.clone(), Running { order, trace, awake_ms, _targets: targets });
}

/// The requests of one canary to one server.
struct Target {
    name: String,
    order: Rc<CanaryOrder>,
    native: Option<NativeCanary>,
    trace: Rc<RefCell<Trace>>,
    queries: Rc<Queries>,
    has_room: bool,
}

impl Target {
    /// Begins a request at each interval, whether earlier ones have been answered or not.
    async fn ask_regularly(self: Rc<Self>) {
        let period = self.order.interval;
        let (mut requests, mut open) = (JoinSet::new(), Vec::<(Instant, AbortHandle)>::new());
        let (mut tries, patience) = (JoinSet::new(), MIN_PATIENCE.max(2 * period));
        // Canaries that begin together spread over the interval.
        let mut ticks = interval_at(Instant::now() + period.mul_f64(fastrand::f64()), period);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            while requests.try_join_next().or_else(|| tries.try_join_next()).is_some() {}
            open.retain(|(_, request)| !request.is_finished());
            let late =
                open.extract_if(open.len().min(1).., |(sent, _)| sent.elapsed() + period / 2 >= patience);
            late.for_each(|(_, request)| request.abort());
            open.push((Instant::now(), requests.spawn_local(Rc::clone(&self).ask())));
            if tries.is_empty() && self.trace.borrow().is_failing(&self.name, now_ms()) {
                tries.spawn_local(Rc::clone(&self).try_successors());
            }
            ticks.tick().await;
        }
    }

    async fn ask(self: Rc<Self>) {
        let request = &self.order.targets[&self.name];
        let (ticket, sent) = (self.trace.borrow().ticket(now_ms()), Instant::now());
        let answer = async {
            match &self.native {
                _ if !self.has_room => Err(RequestError::Refused(
                    "this agent may not open enough files for it; raise its limit".to_owned(),
                )),
                Some(native) => native.send().await,
                None => self.run_process(request.clone()).await,
            }
        };
        let late = |_| Err(RequestError::Unserved("no answer".to_owned()));
        let answer = timeout(Duration::from_millis(request.timeout_ms), answer).await.unwrap_or_else(late);
        let mut trace = self.trace.borrow_mut();
        match answer {
            Ok(count) => {
                trace.note_success(&self.name, ticket, count, sent.elapsed().as_micros() as u64, now_ms())
            }
            Err(error) => trace.note_failure(&self.name, ticket, error, now_ms()),
        }
    }

    async fn run_process(&self, request: Assignment) -> Result<Option<u64>, RequestError> {
        let report = self.queries.run(request).await;
        match (report.outcome, report.exit_code) {
            (Outcome::Succeeded, _) => {
                Ok(report.outputs.get("count").and_then(|count| count.trim().parse().ok()))
            }
            // A shell ends with the last two if it cannot start a program.
            (Outcome::NotStarted, _) | (_, Some(baton_plan::native::NOTHING_HAPPENED | 126 | 127)) => {
                Err(RequestError::Refused(failure_message(&report)))
            }
            _ => Err(RequestError::Unserved(failure_message(&report))),
        }
    }

    async fn try_successors(self: Rc<Self>) {
        let tried = self.order.successors.iter().map(|(region, address)| async move {
            match timeout(SUCCESSOR_TIMEOUT, TcpStream::connect(address)).await.ok()? {
                Ok(_) => Some((region.clone(), true)),
                Err(error) => {
                    (error.kind() == io::ErrorKind::ConnectionRefused).then(|| (region.clone(), false))
                }
            }
        });
        let answers = BTreeMap::from_iter(join_all(tried).await.into_iter().flatten());
        self.trace.borrow_mut().successors.clone_from(&answers);
        if let Some(native) = &self.native {
            let open = self.order.successors.iter().filter(|(region, _)| answers.get(*region) == Some(&true));
            join_all(open.map(|(_, address)| timeout(2 * SUCCESSOR_TIMEOUT, native.log_in_at(address))))
                .await;
        }
    }
}
