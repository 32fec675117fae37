//! The timeline of a run.

use baton_client::view::EventList;
use baton_plan::duration::describe;
use owo_colors::Style;

use super::{Cell, Table, or_dash};
use crate::output::Data;

impl Data for EventList {
    fn table(&self) -> String {
        Table::of(&self.events)
            .column("#", |event| event.sequence)
            .column("AT", |event| or_dash(event.at))
            .column("AFTER", |event| describe(event.elapsed_ms))
            .styled("EVENT", |event| Cell::new(&event.kind, Style::new().dimmed()))
            .column("STEP", |event| or_dash(event.step.as_ref()))
            .column("WHAT HAPPENED", |event| &event.text)
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.events.iter().map(|event| event.sequence.to_string()).collect()
    }
}
