//! Follows a run until it ends or needs a person. `changes` and `frame` decide without side effects what to show, and a
//! [`Screen`] shows it.

mod changes;
mod exit;
mod frame;
mod live;
mod plain;
mod remaining;
mod stream;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use baton_client::view::RunView;
use baton_client::{Client, Error, WatchEvent};
use baton_plan::shell::quoted;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

use crate::failure::{Exit, Failure};
use remaining::poll_remaining;

pub(crate) use exit::{exit_for, require_success};
pub(crate) use live::Live;
pub(crate) use plain::{Plain, Silent};
pub(crate) use stream::Stream;

/// How often the live display is redrawn, so that its times advance.
const REDRAW_INTERVAL: Duration = Duration::from_millis(120);

/// Shows a run while it is followed.
pub(crate) trait Screen {
    /// Shows the run after a change.
    fn changed(&mut self, _run: &RunView) -> Result<(), Failure> {
        Ok(())
    }

    /// Reports that the connection to the coordinator was lost.
    fn lost(&mut self, _why: &str) {}

    /// Shows how long the run will still take.
    fn show_remaining(&mut self, _run: &RunView) -> Result<(), Failure> {
        Ok(())
    }

    /// Called regularly, to update times.
    fn tick(&mut self) {}

    /// Removes the display after the last change.
    fn close(&mut self) {}
}

/// When to stop following.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub(crate) struct WaitArgs {
    /// Keep waiting when the run needs a person, instead of exiting with 6
    #[arg(long)]
    pub(crate) stay: bool,
    /// Stop waiting after this time and exit with 10; the run continues
    #[arg(long, value_name = "DURATION", value_parser = crate::arguments::connection::duration)]
    pub(crate) wait_timeout: Option<Duration>,
}

/// Follows a run. Returns its last state and the exit code.
pub(crate) async fn follow(
    client: &Client,
    run: &str,
    wait_args: WaitArgs,
    screen: &mut dyn Screen,
) -> Result<(RunView, Exit), Failure> {
    let ended = watch(client, run, wait_args, screen).await;
    screen.close();
    ended
}

async fn watch(
    client: &Client,
    run: &str,
    wait_args: WaitArgs,
    screen: &mut dyn Screen,
) -> Result<(RunView, Exit), Failure> {
    let mut watch = client.watch(run);
    let mut estimates = poll_remaining(client, run);
    let mut last = None;
    let limit = wait_args.wait_timeout;
    // Without a limit, this value is not used: the branch below is disabled.
    let until = Instant::now() + limit.unwrap_or_default();
    let mut ticks = interval(REDRAW_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        // All ticks share one future. A new one for each tick would start the search for a leader again, and never
        // reach its deadline.
        let mut next = pin!(watch.next());
        let news = loop {
            tokio::select! {
                news = &mut next => break news.map_err(|error| watch_failure(run, error))?,
                _ = ticks.tick() => screen.tick(),
                Some(view) = estimates.recv() => screen.show_remaining(&view)?,
                () = sleep_until(until), if limit.is_some() => return Err(timed_out(run, last.as_deref())),
                _ = tokio::signal::ctrl_c() => return Err(interrupted(run)),
            }
        };
        match news {
            Some(WatchEvent::Changed(view)) => {
                screen.changed(&view)?;
                if let Some(exit) = exit_for(&view, wait_args.stay) {
                    return Ok((Arc::unwrap_or_clone(view), exit));
                }
                last = Some(view);
            }
            Some(WatchEvent::Lost(why)) => screen.lost(&why),
            None => return Err(Failure::internal(format!("the watch of {run} ended before the run did"))),
        }
    }
}

fn timed_out(run: &str, last: Option<&RunView>) -> Failure {
    let status = last.map_or("not known yet", |view| view.status.as_str());
    let message = format!("timed out waiting for run {run}, which continues (status: {status})");
    let hint = format!("follow it again with: baton run wait {}", quoted(run));
    Failure::new(Exit::WaitTimedOut, message).hint(hint)
}

/// The error if the watch itself fails. The run may continue.
fn watch_failure(run: &str, error: Error) -> Failure {
    match error.is_no_quorum() {
        true => Failure::from(error).hint(format!(
            "run {run} continues as soon as there is a quorum; follow it with: baton run wait {}",
            quoted(run)
        )),
        false => error.into(),
    }
}

fn interrupted(run: &str) -> Failure {
    let again = format!("Follow it again with: baton run wait {}", quoted(run));
    Failure::new(Exit::Interrupted, format!("no longer watching; run {run} continues. {again}"))
}

#[cfg(test)]
mod tests;
