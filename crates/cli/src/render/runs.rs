//! A list of runs, one line each.

use baton_client::view::{RunList, RunSummary};

use super::{Cell, StatusStyle, Table, or_dash};
use crate::output::Data;

/// The status, and whether it is a drill.
fn status(run: &RunSummary) -> String {
    let drill = if run.drill { " (drill)" } else { "" };
    format!("{} {}{drill}", run.status().glyph(), run.status)
}

impl Data for RunList {
    fn table(&self) -> String {
        if self.runs.is_empty() {
            return "no runs\n".into();
        }
        let table = Table::of(&self.runs)
            .column("RUN", |run| &run.run)
            .column("PLAN", |run| format!("{}, version {}", run.plan, run.plan_version))
            .styled("STATUS", |run| Cell::new(status(run), run.status().colour()))
            .column("STEPS", |run| format!("{}/{}", run.steps_done, run.steps))
            .column("STARTED", |run| or_dash(run.started_at))
            .column("ENDED", |run| or_dash(run.ended_at))
            .column("REASON", |run| run.reason.as_deref().unwrap_or_default());
        let more = self.runs.last().filter(|_| self.more);
        let more = more.map(|last| format!("older ones: --after {}\n", last.run));
        table.text() + &more.unwrap_or_default()
    }

    fn names(&self) -> Vec<String> {
        self.runs.iter().map(|run| run.run.clone()).collect()
    }
}
