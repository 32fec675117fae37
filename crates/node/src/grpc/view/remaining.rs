//! How long a run will still take, as computed when somebody asks.

use std::sync::Arc;
use std::time::Duration;

use baton_api as api;
use baton_forecast::{can_forecast, remaining as play};
use tokio::sync::Mutex;

use super::run::spread;
use crate::blocking::run_blocking;
use crate::raft::Machine;

/// A request for a run waits at most this long for the forecast.
const FORECAST_TIMEOUT: Duration = Duration::from_millis(300);

/// Simulates the rest of the run on a copy of the state. Returns `None` if it has ended, or if no forecast is available
/// in time.
pub(crate) async fn remaining(machine: &Arc<Machine>, run: &str, now_ms: u64) -> Option<api::SpreadView> {
    // One at a time, so that any number of callers can keep only one processor of a coordinator busy.
    static TURN: Mutex<()> = Mutex::const_new(());
    let state = machine.read(|state| {
        let run = state.runs.get(run).filter(|run| !run.status.has_ended() && can_forecast(run))?;
        Some(state.with_only(run, now_ms))
    })?;
    let run = run.to_owned();
    let played = async {
        let turn = TURN.lock().await;
        run_blocking(move || {
            let _turn = turn;
            play(&state, &run)
        })
        .await
    };
    tokio::time::timeout(FORECAST_TIMEOUT, played).await.ok()?.ok().flatten().map(spread)
}
