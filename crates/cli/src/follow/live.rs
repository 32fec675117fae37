//! A live display for terminals, which is redrawn in place.

use std::time::{Duration, Instant};

use baton_client::view::{DurationRange, RunView};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::Screen;
use super::frame::{Size, frame};
use crate::arguments::connection::variable;
use crate::failure::Failure;
use crate::output::terminal;

const MAX_REDRAWS_PER_SECOND: u8 = 15;

/// Draws to stderr.
pub(crate) struct Live {
    bar: ProgressBar,
    run: Option<(RunView, Instant)>,
    /// The last estimate of the remaining time, and when it was received.
    remaining: Option<(DurationRange, Instant)>,
    lost: Option<String>,
}

impl Live {
    pub(crate) fn new() -> Self {
        let bar =
            ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(MAX_REDRAWS_PER_SECOND));
        // The template is a valid constant, so this cannot fail.
        let style =
            ProgressStyle::with_template("{msg}").unwrap_or_else(|_| ProgressStyle::default_spinner());
        bar.set_style(style);
        Self { bar, run: None, remaining: None, lost: None }
    }

    fn draw(&self) {
        let text = match &self.run {
            Some((run, at)) => {
                let run = RunView { remaining: self.remaining.map(remaining_now), ..run.clone() };
                frame(&run, ms(at.elapsed()), self.lost.as_deref(), size())
            }
            None => "looking for the leader …".to_owned(),
        };
        // The progress bar does not write through anstream, so `NO_COLOR` is applied here.
        let coloured = variable("NO_COLOR").is_none();
        let text = terminal::safe(&text).into_owned();
        let text = if coloured { text } else { anstream::adapter::strip_str(&text).to_string() };
        self.bar.set_message(text);
        self.bar.tick();
    }
}

/// Subtracts the time that has passed since an estimate was received.
fn remaining_now((then, at): (DurationRange, Instant)) -> DurationRange {
    let passed_ms = ms(at.elapsed());
    DurationRange {
        p50_ms: then.p50_ms.saturating_sub(passed_ms),
        p90_ms: then.p90_ms.saturating_sub(passed_ms),
    }
}

fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// The current size of the terminal, which may change at any time.
fn size() -> Size {
    let size = rustix::termios::tcgetwinsize(std::io::stderr());
    let usable = size.ok().filter(|size| size.ws_col > 0 && size.ws_row > 0);
    usable.map_or(Size { columns: 80, rows: 24 }, |size| Size {
        columns: usize::from(size.ws_col),
        rows: usize::from(size.ws_row),
    })
}

impl Screen for Live {
    fn changed(&mut self, run: &RunView) -> Result<(), Failure> {
        self.run = Some((run.clone(), Instant::now()));
        self.lost = None;
        self.draw();
        Ok(())
    }

    fn show_remaining(&mut self, run: &RunView) -> Result<(), Failure> {
        self.remaining = run.remaining.map(|remaining| (remaining, Instant::now()));
        self.draw();
        Ok(())
    }

    fn lost(&mut self, why: &str) {
        self.lost = Some(why.to_owned());
        self.draw();
    }

    fn tick(&mut self) {
        self.draw();
    }

    /// Clears the display, to make room for the final output.
    fn close(&mut self) {
        self.bar.finish_and_clear();
    }
}
