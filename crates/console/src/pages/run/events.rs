//! The events of a run, grouped by step, newest first.

use std::collections::HashMap;

use baton_client::view::{Event, EventKind, RunStatus};
use baton_plan::duration::describe;
use maud::{Html, html};

use crate::address;
use crate::badge::glyph;
use crate::format::count;
use crate::pages::layout::Card;
use crate::pages::page_clock::time;
use crate::rendered_page::{Part, rows_slot};
use crate::text::prose;

/// The stylesheet hides the events that a filter excludes.
const FILTERS: [(&str, &str); 3] = [("all", "All"), ("decisions", "Decisions"), ("trouble", "Problems")];

const MAX_GROUPS: usize = 60;
const MAX_EVENTS_PER_GROUP: usize = 20;

/// The newest events of each step. An event about the whole run is a group of its own.
#[derive(Debug)]
pub(super) struct EventGroups {
    /// The groups, and the events in each, are sorted newest first.
    groups: Vec<Vec<Event>>,
    has_older: bool,
}

impl EventGroups {
    pub(super) fn new(events: &[Event]) -> EventGroups {
        let (mut groups, mut has_older) = (Vec::<Vec<Event>>::new(), false);
        let mut index = HashMap::<&str, usize>::new();
        for event in events.iter().rev() {
            match event.step.as_deref().and_then(|step| index.get(step)).copied() {
                Some(at) if groups[at].len() < MAX_EVENTS_PER_GROUP => groups[at].push(event.clone()),
                None if groups.len() < MAX_GROUPS => {
                    index.extend(event.step.as_deref().map(|step| (step, groups.len())));
                    groups.push(vec![event.clone()]);
                }
                _ => has_older = true,
            }
        }
        EventGroups { groups, has_older }
    }

    pub(super) fn render(&self, run: &str) -> Part {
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
            @if self.has_older { p { small { "Older events are not shown. " code { "baton run events " (run) } " lists all of them." } } }
        };
        let rows = self.groups.iter().map(|group| render_group(&group[0], &group[1..])).collect();
        Card::new("events", "Events").note(filters).render(content).with_rows(rows).newest_first()
    }
}

/// The id and the markup of a group. It is folded unless that would hide a decision or a problem.
fn render_group(newest: &Event, earlier: &[Event]) -> (String, String) {
    let id = newest
        .step
        .as_ref()
        .map_or(format!("e-{}", newest.sequence), |step| format!("es-{}", address::encode(step)));
    let is_open =
        earlier.iter().any(|event| is_decision(event) || matches!(class_and_glyph(event).0, "you" | "bad"));
    let row = html! {
        li id=(id) {
            @if earlier.is_empty() { (render_event(newest, 0)) } @else {
                details id={ "all-" (id) } open[is_open] {
                    summary { (render_event(newest, earlier.len())) }
                    @for event in earlier { (render_event(event, 0)) }
                }
            }
        }
    };
    (id, row.into_string())
}

fn render_event(event: &Event, earlier: usize) -> Html {
    let (class, name) = class_and_glyph(event);
    html! {
        span class={ "event " (class) @if is_decision(event) { " by-person" } } {
            (time(event.at)) span class="at" { "+" (describe(event.elapsed_ms)) } (glyph(name))
            span { (prose(&event.text)) @if earlier > 0 { " " small { (count(earlier + 1, "event")) } } }
        }
    }
}

fn is_decision(event: &Event) -> bool {
    event.fields.contains_key("operator")
}

fn class_and_glyph(event: &Event) -> (&'static str, &'static str) {
    use EventKind::*;
    match event.kind() {
        StepInDoubt | PeopleAsked | RunPaused | RunStuck => ("you", "doubt"),
        StepFailed | RunFailing | UndoFailed => ("bad", "failed"),
        AttemptLapsed | AttemptLost | RegionSilent | RegionLost | RegionIsolated | StepHeldUp
        | StepRetrying | ObjectiveMissed => ("bad", "risk"),
        RunEnded
            if event
                .fields
                .get("status")
                .is_some_and(|status| RunStatus::from_name(status) == RunStatus::Failed) =>
        {
            ("bad", "failed")
        }
        StepSucceeded | StepUndone | RunEnded => ("done", "done"),
        NoteAdded => ("rest", "person"),
        _ if is_decision(event) => ("you", "person"),
        StepGranted | StepBegun | RunTakenOver => ("work", "running"),
        _ => ("rest", "wait"),
    }
}
