//! Forecasts the duration of runs that have just begun, and writes it into the log. Nothing waits for a forecast.

use std::io;
use std::time::{Duration, Instant};

use baton_engine::forecast::Forecast;
use baton_engine::run::{Run, Status};
use baton_engine::{Command, State};
use baton_forecast::{PastRun, can_forecast, forecast_one_of};
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::blocking::has_threads;
use crate::leader::term::LeaderTerm;
use crate::raft::Machine;
use crate::raft::archive::Row;

/// A run that is over sooner needs no forecast, and thousands of them would only cost time.
const MIN_RUN_AGE_MS: u64 = 1000;
/// An older run gets no forecast, because a forecast describes a run from its beginning.
const MAX_RUN_AGE_MS: u64 = 10_000;
/// How many earlier runs are looked at.
const MAX_PAST_RUNS: usize = 50;
/// After a forecast, the leader makes no other for this many times as long, and at most a second. Thus many runs do
/// not keep a processor busy.
const PAUSE_FACTOR: u32 = 4;
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// The nice value of the forecast thread.
const NICE: i32 = 10;

/// Makes a forecast for each run that begins while this coordinator leads.
pub(super) async fn follow(LeaderTerm { cluster, proposer, clock, .. }: &LeaderTerm) {
    let mut applied = cluster.machine().applied();
    let mut seen = 0;
    loop {
        applied.borrow_and_update();
        let now_ms = clock.now().time_ms;
        let next = cluster.read(|state| next(state, &mut seen, now_ms));
        let (run, state) = match next {
            NextAction::Run(run, state) => (run, state),
            NextAction::In(wait) => {
                tokio::time::sleep(wait).await;
                continue;
            }
            NextAction::Nothing => match applied.changed().await {
                Ok(()) => continue,
                Err(_) => return,
            },
        };
        let (machine, began) = (cluster.machine().clone(), Instant::now());
        let (id, forecast) = (run.clone(), move || compute_forecast(1, &machine, &state, &run));
        if let Some(Ok(Some(forecast))) = run_low_priority(forecast).await {
            // It fails if the run has ended meanwhile, or if another coordinator leads.
            let _ = proposer.propose(Command::RecordForecast { run: id, forecast: Box::new(forecast) }).await;
        }
        rest(began).await;
    }
}

/// What to do next.
enum NextAction {
    /// Make a forecast of this run. The state is as the run sees it.
    Run(String, Box<State>),
    /// Look again after this time.
    In(Duration),
    /// Wait for a new run.
    Nothing,
}

/// The next run that began after run number `seen` and needs a forecast.
fn next(state: &State, seen: &mut u64, now_ms: u64) -> NextAction {
    if !state.rules().has_forecasts() {
        return NextAction::Nothing;
    }
    let wants = |run: &Run| {
        !run.status.has_ended()
            && run.forecast.is_none()
            && !run.kind().is_internal()
            && run.counts_from_ms() + MAX_RUN_AGE_MS > now_ms
            && can_forecast(run)
    };
    for (number, id) in state.by_start.range(*seen + 1..) {
        if let Some(run) = state.runs.get(id).filter(|run| wants(run)) {
            let due_ms = run.started.stamp.time_ms + MIN_RUN_AGE_MS;
            if due_ms > now_ms {
                return NextAction::In(Duration::from_millis(due_ms - now_ms));
            }
            *seen = *number;
            return NextAction::Run(id.clone(), Box::new(state.with_only(run, now_ms)));
        }
        *seen = *number;
    }
    NextAction::Nothing
}

/// The forecast for one of `count` runs, which share the effort.
pub(crate) fn compute_forecast(
    count: usize,
    machine: &Machine,
    state: &State,
    run: &str,
) -> io::Result<Option<Forecast>> {
    let Some(this) = state.runs.get(run) else { return Ok(None) };
    let archive = machine.archive();
    let wanted = |_, row: &Row| *row.plan == *this.plan && row.status == Status::Succeeded;
    let mut past = Vec::new();
    for (_, row) in archive.newest_first(this.number, MAX_PAST_RUNS, wanted) {
        past.extend(machine.read_archived(row.count, |known, run| PastRun::of(known, run, this))?);
    }
    Ok(forecast_one_of(count, state, run, &past))
}

/// Pauses after a forecast that began then.
pub(super) async fn rest(began: Instant) {
    tokio::time::sleep((began.elapsed() * PAUSE_FACTOR).min(MAX_PAUSE)).await;
}

/// Runs the work on a low-priority thread of its own. Returns `None` if no thread can be started.
pub(super) async fn run_low_priority<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    if !has_threads() {
        return Some(work());
    }
    let (answer, answered) = oneshot::channel();
    let runtime = Handle::current();
    // The box makes the compiler build the code for the thread once.
    let work: Box<dyn FnOnce() + Send> = Box::new(move || {
        // On Linux, this sets the priority of the thread. If it fails, the work runs at normal priority.
        let _ = rustix::process::setpriority_process(None, NICE);
        // A damaged run in the archive is read from another member, which needs the runtime.
        let _entered = runtime.enter();
        // Nobody receives the answer after the term.
        let _ = answer.send(work());
    });
    std::thread::Builder::new().name("forecast".into()).spawn(work).ok()?;
    answered.await.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn work_at_low_priority_can_wait_for_the_runtime_as_a_repair_does() {
        let work =
            || tokio::task::block_in_place(|| Handle::current().block_on(tokio::spawn(async { 7 })).ok());
        assert_eq!(run_low_priority(work).await, Some(Some(7)));
    }
}
