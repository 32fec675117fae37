//! Prints one line per change, for pipes, logs and simple terminals.

use baton_client::view::{ObjectiveStatus, RunView};

use super::Screen;
use super::changes::{changes, clock, lost_notice};
use crate::failure::Failure;
use crate::output::{self, stderr};
use crate::render::remaining_time;

/// Prints to stdout if the changes are the requested data, otherwise to stderr.
#[derive(Debug)]
pub(crate) struct Plain {
    known: Option<RunView>,
    to_stdout: bool,
    /// The status of the objective that was printed last.
    objective_status: Option<Option<ObjectiveStatus>>,
    /// Whether the lost connection was reported already. It is reported only once until the next change.
    lost: bool,
}

impl Plain {
    pub(crate) fn new(to_stdout: bool) -> Self {
        Self { known: None, to_stdout, objective_status: None, lost: false }
    }

    fn print_line(&self, line: String) -> Result<(), Failure> {
        if self.to_stdout {
            return output::write(&format!("{line}\n"));
        }
        stderr::print_line(line);
        Ok(())
    }
}

impl Screen for Plain {
    fn changed(&mut self, run: &RunView) -> Result<(), Failure> {
        for line in changes(self.known.as_ref(), run) {
            self.print_line(line)?;
        }
        self.known = Some(run.clone());
        self.lost = false;
        Ok(())
    }

    /// Prints the remaining time once, and again whenever the status of the objective changes.
    fn show_remaining(&mut self, run: &RunView) -> Result<(), Failure> {
        let objective_status = run.objective_status();
        let is_news = self.objective_status != Some(objective_status);
        if let Some(text) = remaining_time(run).filter(|_| is_news) {
            self.objective_status = Some(objective_status);
            self.print_line(format!("{} time left: {text}", clock(run)))?;
        }
        Ok(())
    }

    fn lost(&mut self, why: &str) {
        if !std::mem::replace(&mut self.lost, true) {
            stderr::print_line(lost_notice(why));
        }
    }
}

/// Shows nothing, for programs that only need the result.
#[derive(Debug)]
pub(crate) struct Silent;

impl Screen for Silent {}
