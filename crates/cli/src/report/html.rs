//! The report as one HTML file that needs nothing else, and can be printed.

use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::facts::facts;
use super::{Line, QUESTIONS, Report, event_lists, footprints};
use crate::render::{or_dash, span};

const STYLE: &str = "
:root { color-scheme: light dark; --line: #8884; --bar: #3a7bd5; --late: #c0392b; }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
h1, h2 { line-height: 1.2; } h2 { margin-top: 2.5rem; }
table { border-collapse: collapse; width: 100%; } td, th { border-bottom: 1px solid var(--line); padding: .3rem .6rem .3rem 0; text-align: left; vertical-align: top; }
.time { position: relative; min-width: 12rem; } .time span { position: absolute; top: .6rem; height: .8rem; min-width: 2px; background: var(--bar); }
.time span.decides { outline: 2px solid var(--late); }
.day { white-space: nowrap; }
img { max-width: 100%; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; border-left: 3px solid var(--line); padding-left: .8rem; }
.answer { min-height: 4rem; border: 1px solid var(--line); margin: .3rem 0 1rem; }
@media print { body { margin: 0; max-width: none; } h2 { break-after: avoid; } tr, img, .answer { break-inside: avoid; } }
";

/// The start of an HTML page, up to its heading. Escapes both texts.
pub(crate) fn html_head(title: &str, heading: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{}</title>\n<style>{STYLE}</style>\n<h1>{}</h1>\n",
        escape_html(title),
        escape_html(heading)
    )
}

/// The report, with the graph of the run as an SVG file.
pub(crate) fn page(report: &Report, graph: &str) -> String {
    let title = format!("Report of {}", report.run);
    let mut page = html_head(&title, &title) + "<table>\n";
    for (name, value) in facts(report) {
        let _ = writeln!(page, "<tr><th scope=\"row\">{name}<td>{}", escape_html(&value));
    }
    let path = escape_html(&report.critical_path.join(" → "));
    let _ = writeln!(page, "<tr><th scope=\"row\">critical path<td>{path}");
    // The graph is embedded as an image, so that its styles and ids cannot affect the page.
    let _ = writeln!(
        page,
        "</table>\n<h2>Dependencies</h2>\n<p><img alt=\"The steps as a graph; the table below has the same steps.\" src=\"data:image/svg+xml;base64,{}\">",
        STANDARD.encode(graph)
    );
    page += "<h2>Steps</h2>\n<table>\n<tr><th>step<th>status<th>took<th>estimate<th>when\n";
    let whole_ms = report.steps.iter().map(|line| line.began_ms + line.took_ms).max().unwrap_or(1).max(1);
    for line in &report.steps {
        let Line { step, status, took_ms, estimate_ms, began_ms, .. } = line;
        let decides = if report.critical_path.contains(step) { " class=\"decides\"" } else { "" };
        let (left, width) = (began_ms * 100 / whole_ms, took_ms * 100 / whole_ms);
        let _ = writeln!(
            page,
            "<tr><td>{}<td>{}<td>{}<td>{}<td class=\"time\"><span{decides} style=\"left:{left}%;width:{width}%\"></span>",
            escape_html(step),
            escape_html(status),
            span(*took_ms),
            or_dash(estimate_ms.map(span))
        );
    }
    page += "</table>\n<p>A frame marks the steps on the critical path.\n";
    let footprints = footprints(report);
    if !footprints.is_empty() {
        page += "<h2>Footprint</h2>\n<table>\n<tr><th>step<th>time<th>CPU<th>memory<th>read<th>written<th>waited for\n";
        for (step, cells) in footprints {
            let _ = writeln!(page, "<tr><td>{}<td>{}", escape_html(step), cells.join("<td>"));
        }
        page += "</table>\n";
    }
    for (title, events) in event_lists(report) {
        let _ = writeln!(page, "<h2>{title}</h2>\n<ul>");
        page.extend(events.iter().map(|event| format!("<li>{}\n", escape_html(event))));
        page += if events.is_empty() { "<li>None.\n</ul>\n" } else { "</ul>\n" };
    }
    page += "<h2>Review</h2>\n<p>This review is about the system, not about people.\n";
    for question in QUESTIONS.map(escape_html) {
        let _ = writeln!(page, "<h3>{question}</h3>\n<div class=\"answer\" contenteditable></div>");
    }
    page + "<h2>Actions</h2>\n<table>\n<tr><th>what<th>owner<th>until<th>done\n\
            <tr><td contenteditable>&nbsp;<td contenteditable><td contenteditable><td contenteditable>\n\
            <tr><td contenteditable>&nbsp;<td contenteditable><td contenteditable><td contenteditable>\n</table>\n</html>\n"
}

/// Escapes text from plans and people for HTML.
pub(crate) fn escape_html(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
