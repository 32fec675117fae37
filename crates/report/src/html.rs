//! The report as one HTML file that needs nothing else, and can be printed.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use baton_plan::duration::describe;
use maud::{DOCTYPE, Html, html};

use crate::facts::{event_lists, facts, footprints, questions};
use crate::format::or_dash;
use crate::{Line, Report, plot};

const STYLE: &str = "
:root { color-scheme: light dark; --line: #8884; --bar: #3a7bd5; --late: #c0392b; }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
h1, h2 { line-height: 1.2; } h2 { margin-top: 2.5rem; }
table { border-collapse: collapse; width: 100%; } td, th { border-bottom: 1px solid var(--line); padding: .3rem .6rem .3rem 0; text-align: left; vertical-align: top; }
.time { position: relative; min-width: 12rem; } .time span { position: absolute; top: .6rem; height: .8rem; min-width: 2px; background: var(--bar); }
.time span.decides { outline: 2px solid var(--late); }
.plot .time { width: 70%; } .plot .end { float: right; } .plot span { print-color-adjust: exact; }
.time span.success { background: #2e9d5b; } .time span.fault { background: #e08a00; } .time span.failure { background: var(--late); top: .85rem; height: .3rem; }
.day { white-space: nowrap; }
img { max-width: 100%; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; border-left: 3px solid var(--line); padding-left: .8rem; }
.answer { min-height: 4rem; border: 1px solid var(--line); margin: .3rem 0 1rem; }
@media print { body { margin: 0; max-width: none; } h2 { break-after: avoid; } tr, img, .answer { break-inside: avoid; } }
";

/// A whole file with this content.
pub(crate) fn document(title: &str, content: &Html) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width";
            title { (title) }
            style { (Html::from_already_escaped(STYLE.to_owned())) }
            (content)
        }
    };
    page.into_string() + "\n"
}

pub(crate) fn headings(names: &[&str]) -> Html {
    html! { tr { @for name in names { th { (name) } } } }
}

pub(crate) fn fact_table(facts: &[(&str, String)]) -> Html {
    html! { table { @for (name, value) in facts { tr { th scope="row" { (name) } td { (value) } } } } }
}

/// The report, with the graph of the run as an SVG file.
pub fn page(report: &Report, graph: &str) -> String {
    let title = format!("Report of {}", report.run);
    let mut facts = facts(report);
    facts.push(("critical path", report.critical_path.join(" → ")));
    let footprints = footprints(report);
    // The graph is embedded as an image, so that its styles and ids cannot affect the page.
    let graph = format!("data:image/svg+xml;base64,{}", STANDARD.encode(graph));
    let content = html! {
        h1 { (title) }
        (fact_table(&facts))
        (plot::markup(report))
        h2 { "Dependencies" }
        p { img alt="The steps as a graph; the table below has the same steps." src=(graph); }
        h2 { "Steps" }
        (step_table(report))
        p { "A frame marks the steps on the critical path." }
        @if !footprints.is_empty() {
            h2 { "Footprint" }
            table {
                (headings(&["step", "time", "CPU", "memory", "read", "written", "waited for"]))
                @for (step, cells) in footprints { tr { td { (step) } @for cell in cells { td { (cell) } } } }
            }
        }
        @for (title, events) in event_lists(report) {
            h2 { (title) }
            ul {
                @for event in &events { li { (event) } }
                @if events.is_empty() { li { "None." } }
            }
        }
        h2 { "Review" }
        p { "This review is about the system, not about people." }
        @for question in questions() { h3 { (question) } div.answer contenteditable {} }
        h2 { "Actions" }
        table {
            (headings(&["what", "owner", "until", "done"]))
            @for _ in 0..2 { tr { @for _ in 0..4 { td contenteditable { "\u{a0}" } } } }
        }
    };
    document(&title, &content)
}

fn step_table(report: &Report) -> Html {
    let whole_ms = report.steps.iter().map(|line| line.began_ms + line.took_ms).max().unwrap_or(1).max(1);
    html! {
        table {
            (headings(&["step", "status", "took", "estimate", "when"]))
            @for Line { step, status, took_ms, estimate_ms, began_ms, .. } in &report.steps {
                @let place = format!("left:{}%;width:{}%", began_ms * 100 / whole_ms, took_ms * 100 / whole_ms);
                tr {
                    td { (step) }
                    td { (status) }
                    td { (describe(*took_ms)) }
                    td { (or_dash(estimate_ms.map(describe))) }
                    td.time { span.decides[report.critical_path.contains(step)] style=(place) {} }
                }
            }
        }
    }
}
