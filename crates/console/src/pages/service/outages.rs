//! The availability of a service as a strip, and each outage with its receipt and plot.

use baton_client::view::{Availability, Outage, Service, Time};
use baton_plan::duration::describe;
use baton_report::{format_availability, format_receipt};
use maud::{Html, html};

use crate::address;
use crate::format;
use crate::pages::layout::Card;
use crate::pages::page_clock::date_time;
use crate::pages::scale::Scale;
use crate::rendered_page::Part;
use crate::text::prose;

const CELLS: i64 = 60;
/// A cell is a minute, an hour or half a day. The strip takes the shortest that covers the watched time.
const CELL_MS: [i64; 3] = [60_000, 3_600_000, 43_200_000];
const MAX_RUNS: usize = 5;
const MAX_OPEN_OUTAGES: usize = 5;

pub(super) fn render(service: &Service) -> Part {
    let (newest, older) = service.outages.split_at(service.outages.len().min(MAX_OPEN_OUTAGES));
    let list =
        |outages: &[Outage]| html! { ul class="rows" { @for outage in outages { (render_outage(outage)) } } };
    let note = html! { @if let Some(one) = service.availability { small { (format_availability(one)) " available since " (date_time(Some(one.since))) } } };
    Card::new("outages", "Outages").note(note).render(html! {
        @if let Some(availability) = service.availability { (render_strip(availability, &service.outages)) }
        @if newest.is_empty() { p { "No outage is recorded." } } @else { (list(newest)) }
        @if !older.is_empty() { details id="older-outages" { summary { (format::count(older.len(), "older outage")) } (list(older)) } }
    })
}

/// The length of a cell, and for each the time that the service was down in it. `None` before the watched time.
fn cells(since_ms: i64, now_ms: i64, outages: &[(i64, i64)]) -> (i64, Vec<Option<u64>>) {
    let cell_ms = CELL_MS.into_iter().find(|ms| ms * (CELLS - 1) >= now_ms - since_ms).unwrap_or(CELL_MS[2]);
    let cell = |at: i64| {
        let (from, until) = (at * cell_ms, (at + 1) * cell_ms);
        let within = outages
            .iter()
            .map(|(began, ended)| u64::try_from(until.min(*ended) - from.max(*began)).unwrap_or(0));
        (until > since_ms).then(|| within.sum())
    };
    let last = now_ms / cell_ms;
    (cell_ms, (last - CELLS + 1..=last).map(cell).collect())
}

fn end_ms(outage: &Outage) -> i64 {
    outage.began_at.as_ms().saturating_add_unsigned(outage.lasted_ms)
}

fn render_strip(Availability { since, watched_ms, .. }: Availability, outages: &[Outage]) -> Html {
    let spans = Vec::from_iter(outages.iter().map(|outage| (outage.began_at.as_ms(), end_ms(outage))));
    let (cell_ms, cells) = cells(since.as_ms(), since.as_ms().saturating_add_unsigned(watched_ms), &spans);
    let length = |cells: i64| describe((cell_ms * cells).unsigned_abs());
    html! {
        div class="strip" role="img" aria-label="Availability over time" {
            @for cell in cells { @match cell {
                None => i {},
                Some(0) => i class="done" {},
                Some(ms) => i class="bad" title={ "Down for " (describe(ms)) } {},
            } }
        }
        p class="ends" { small { (length(CELLS)) " ago" } small { "one bar is " (length(1)) } small { "now" } }
    }
}

fn render_outage(outage: &Outage) -> Html {
    html! {
        li {
            p { b { (date_time(Some(outage.began_at))) ", " (describe(outage.lasted_ms)) @if outage.ended_at.is_none() { " so far" } } ": " (prose(&outage.cause)) }
            p { (format::sentence(&format_receipt(outage))) @for run in &outage.runs[outage.runs.len().saturating_sub(MAX_RUNS)..] { " " a href=(address::run(run)) { (run) } } }
            (render_plot(outage))
        }
    }
}

/// A lane for each region whose canary has seen the outage: red without an answer, and green with answers.
fn render_plot(outage: &Outage) -> Html {
    let measured = outage.receipts.iter().map(|one| (&*one.from, one.last_success_at, one.first_success_at));
    let recorded = outage.receipts.is_empty().then_some(("recorded", outage.began_at, outage.ended_at));
    let lanes: Vec<(&str, Time, Option<Time>)> = measured.chain(recorded).collect();
    let zero_ms = lanes.iter().map(|(_, from, _)| from.as_ms()).min().unwrap_or_default();
    let offset = |ms: i64| u64::try_from(ms - zero_ms).unwrap_or(0);
    let last_ms =
        lanes.iter().filter_map(|(.., until)| until.map(Time::as_ms)).fold(end_ms(outage), i64::max);
    let scale = Scale::with_room_for(offset(last_ms));
    html! {
        div class="plot" {
            @for (name, from, until) in lanes {
                @let (from, to) = (offset(from.as_ms()), offset(until.map_or(last_ms, Time::as_ms)));
                small { (name) }
                svg class="track" aria-hidden="true" {
                    g class="done" { rect class="bar" y="9" height="4" width=(if until.is_some() { "100%".to_owned() } else { scale.position(from) }) {} }
                    g class="bad" { rect class="bar" y="5" height="12" x=(scale.position(from)) width=(scale.length(to.saturating_sub(from))) {} }
                }
            }
            small {}
            svg class="track" aria-hidden="true" { @for (ms, label) in scale.ticks() { text x=(scale.position(ms)) y="13" { (label) } } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_counts_in_each_cell_that_it_touches() {
        let (cell_ms, all) = cells(70_000, 250_000, &[(170_000, 185_000)]);
        assert_eq!((cell_ms, &all[55..]), (60_000, &[None, Some(0), Some(10_000), Some(5000), Some(0)][..]));
        let month_ms = 30 * 86_400_000;
        assert_eq!(cells(0, month_ms, &[]), (43_200_000, vec![Some(0); 60]));
    }
}
