//! Computes the forecasts that the console shows, as `baton plan simulate` does.

use std::sync::Arc;

use baton_client::Client;
use baton_console::{Forecaster, PlanForecast, StepOutlook};
use baton_forecast::{Effort, Forecast, Setup, StepForecast, Tasks};

use super::simulate::{changes, default_setup, parse_what_if};
use crate::failure::Failure;
use crate::plans::history::{comparable_samples, summarize};
use crate::plans::plan_file::executable_plan;

/// The number of simulated runs. The seed is fixed, so the same request gets the same forecast.
const DRAWS: u32 = 500;
/// The limit on log entries of all simulated runs together. A plan with many steps gets fewer runs.
const MAX_LOG_ENTRIES: u64 = 200_000;
const SEED: u64 = 1;

/// Creates the console's forecaster for the plans of this cluster. Each forecast uses `threads` threads.
pub(crate) fn console_forecaster(client: &Client, threads: usize) -> Forecaster {
    let client = client.clone();
    Arc::new(move |plan, assumed| {
        let client = client.clone();
        Box::pin(async move {
            forecast(&client, &plan, &assumed, threads).await.map_err(|failure| failure.message().to_owned())
        })
    })
}

async fn forecast(
    client: &Client,
    plan: &str,
    assumed: &[String],
    threads: usize,
) -> Result<PlanForecast, Failure> {
    let plan = executable_plan(&client.get_plan(plan, None, true).await?)?;
    let assumed: Result<Vec<_>, _> = assumed.iter().map(|one| parse_what_if(one)).collect();
    let changes = changes(&plan, assumed.map_err(Failure::usage)?)?;
    let mut setup = Setup { changes, ..default_setup(plan, Some(client)).await? };
    setup.history = summarize(&comparable_samples(client, &setup).await?, &setup.all_params());
    // If the visitor leaves the page, this future is dropped together with `reader`, which stops the simulation.
    let reader = Arc::new(());
    let waiting = Arc::downgrade(&reader);
    let work = move || {
        let is_awaited = || waiting.strong_count() > 0;
        let effort =
            Effort { threads, entries: MAX_LOG_ENTRIES, is_awaited: &is_awaited, ..Effort::default() };
        let tasks = Tasks { only_times: true, ..Tasks::default() };
        baton_forecast::forecast(&setup, DRAWS, SEED, &tasks, &effort)
    };
    let drawn = tokio::task::spawn_blocking(work).await;
    drop(reader);
    let forecast = drawn.map_err(|_| Failure::internal("the forecast has stopped"))?;
    forecast.map(to_plan_forecast).map_err(Failure::usage)
}

fn to_plan_forecast(forecast: Forecast) -> PlanForecast {
    let mut steps: Vec<_> = forecast.steps.iter().map(to_step_outlook).collect();
    steps.sort_by_key(|step| std::cmp::Reverse((step.decides, step.p50_ms)));
    PlanForecast {
        p50_ms: forecast.takes.p50_ms,
        p90_ms: forecast.takes.p90_ms,
        met: forecast.chance_met.map(to_percent),
        steps,
    }
}

fn to_step_outlook(step: &StepForecast) -> StepOutlook {
    StepOutlook { name: step.step.clone(), p50_ms: step.takes.p50_ms, decides: to_percent(step.on_path) }
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is between 0 and 1")]
fn to_percent(share: f64) -> u32 {
    (share * 100.0).round() as u32
}
