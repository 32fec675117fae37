//! The events of a run, newest first.

use baton_client::view::{Event, EventKind};
use maud::html;

use crate::badge::glyph;
use crate::format::duration;
use crate::pages::layout::Card;
use crate::pages::page_clock::time;
use crate::rendered_page::{Part, rows_slot};

/// The stylesheet hides the events that a filter excludes.
const FILTERS: [(&str, &str); 3] = [("all", "All"), ("decisions", "Decisions"), ("trouble", "Problems")];

pub(super) fn render(run: &str, events: &[Event], has_older: bool) -> Part {
    let filters = html! {
        form id="event-filter" {
            fieldset class="filters" {
                legend class="hide" { "Filter the events" }
                @for (value, name) in FILTERS { label { input type="radio" name="events" value=(value) checked[value == "all"]; (name) } }
            }
        }
    };
    let content = html! {
        ol class="events" id="events-list" { (rows_slot()) }
        @if has_older { p { small { "Older events are not shown. " code { "baton run events " (run) } " lists all of them." } } }
    };
    let row = |event: &Event| {
        let (class, name) = class_and_glyph(event);
        let decision = if event.fields.contains_key("operator") { " by-person" } else { "" };
        let id = format!("e-{}", event.sequence);
        let row = html! {
            li id=(id) class={ (class) (decision) } {
                (time(event.at)) span class="at" { "+" (duration(event.elapsed_ms)) } (glyph(name)) span { (event.text) }
            }
        };
        (id, row.0)
    };
    let rows = events.iter().rev().map(row).collect();
    Card::new("events", "Events").note(filters).render(content).with_rows(rows).newest_first()
}

fn class_and_glyph(event: &Event) -> (&'static str, &'static str) {
    use EventKind::*;
    match event.kind() {
        StepInDoubt | PeopleAsked | RunPaused | RunStuck => ("you", "doubt"),
        StepFailed | RunFailing | UndoFailed => ("bad", "failed"),
        AttemptLapsed | AttemptLost | RegionSilent | RegionLost | RegionIsolated | StepHeldUp => {
            ("bad", "risk")
        }
        StepSucceeded | StepUndone | RunEnded => ("done", "done"),
        _ if event.fields.contains_key("operator") => ("you", "person"),
        StepGranted | StepBegun | RunTakenOver => ("work", "running"),
        _ => ("rest", "wait"),
    }
}
