//! Prints every state of a run as a separate document, for programs.

use baton_client::view::RunView;

use super::Screen;
use super::changes::lost_notice;
use crate::failure::Failure;
use crate::output::{self, Format, stderr};

/// Prints one line per state for JSON, one document for YAML, or the run's name and status.
#[derive(Debug)]
pub(crate) struct Stream(pub(crate) Format);

impl Screen for Stream {
    fn changed(&mut self, run: &RunView) -> Result<(), Failure> {
        let text = match self.0 {
            Format::Json => serde_json::to_string(run).map_err(output::json_failure)?,
            Format::Yaml => format!("---\n{}", output::text(run, Format::Yaml)?.trim_end()),
            _ => format!("{} {}", run.run, run.status),
        };
        output::write(&format!("{text}\n"))
    }

    fn lost(&mut self, why: &str) {
        stderr::notice(&lost_notice(why), self.0);
    }
}
