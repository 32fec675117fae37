//! The copies of datasets, and what a promotion would lose.

use baton_client::view::{DataCopy, Dataset};
use baton_plan::duration::describe;
use maud::{Html, html};

use super::layout::{Card, render_risk};
use super::page_clock::date_time;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::badge::Badge;
use crate::format::data_loss;
use crate::rendered_page::Part;
use crate::text::prose;

pub(super) fn render(datasets: &[Dataset]) -> Part {
    if datasets.is_empty() {
        return Part::new("data", html! { div id="data" hidden {} });
    }
    let columns = [
        Text("Dataset"),
        Text("Copy"),
        Short("Behind"),
        Short("Worst in 24\u{a0}h"),
        Short("Objective"),
        Short("Would lose"),
        Short("Measured"),
    ];
    let rows = datasets.iter().flat_map(|dataset| dataset.copies.iter().map(move |copy| row(dataset, copy)));
    let copies = datasets.iter().flat_map(|dataset| &dataset.copies);
    let problems: Vec<_> = copies.flat_map(|copy| &copy.problems).collect();
    Card::new("data", "Data").render(html! {
        @if datasets.iter().any(|dataset| !dataset.copies.is_empty()) { (table(columns, rows)) }
        ul class="risks" {
            @for dataset in datasets.iter().filter(|dataset| dataset.copies.is_empty()) {
                (render_risk("bad", html! { (dataset.name) " has no copy outside of " (dataset.home) }, html! { "Add one to its file, and run " code { "baton apply FILE" } "." }))
            }
        }
        @if !problems.is_empty() {
            h3 { "Problems" }
            ul class="risks" { @for problem in &problems { (render_risk("bad", html! { (prose(&problem.what)) }, html! { code { (problem.next) } })) } }
        }
    })
}

fn row(dataset: &Dataset, copy: &DataCopy) -> [Html; 7] {
    let optional_lag = |ms: Option<u64>| ms.map_or("–".to_owned(), describe);
    [
        html! {
            b { (dataset.name) } br;
            small { "Home: " (dataset.home) @if dataset.home_lost_at.is_some() { ", last heard " (date_time(dataset.home_lost_at)) } }
        },
        html! { (copy.copy) br; small { (copy.by) @if copy.sync == Some(true) { ", synchronous" } } },
        html! { (optional_lag(copy.behind_ms)) },
        html! { (optional_lag(copy.worst_ms)) },
        html! { (optional_lag(dataset.objective_ms)) },
        html! {
            (data_loss(copy.loss_ms))
            @if let Some(ms) = copy.loss_if_writing_ms.filter(|ms| Some(*ms) > copy.loss_ms) { br; small { (describe(ms)) " if " (dataset.home) " kept writing" } }
            @if copy.reported { br; small { "Reported by the probe" } }
        },
        html! { (date_time(copy.measured_at)) @if copy.old { " " (Badge::new("you", "asks", "old")) } },
    ]
}
