//! The runbook as one HTML file that needs nothing else, and can be printed.

use maud::{Html, html};

use super::content::{FINALLY, INTRODUCTION, Runbook};
use super::instruction::{Instruction, Line};
use crate::html::{document, fact_table, headings};

/// The whole page.
pub fn page(runbook: &Runbook) -> String {
    let content = html! {
        h1 { (runbook.name) }
        @if let Some(description) = &runbook.description { p { (description) } }
        (fact_table(&runbook.facts))
        @if !runbook.params.is_empty() {
            h2 { "Parameters" }
            table {
                (headings(&["Name", "Value in this runbook", "Description"]))
                @for row in &runbook.params { tr { @for cell in row { td { (cell) } } } }
            }
        }
        p { (INTRODUCTION) }
        @for procedure in &runbook.procedures {
            h2 { (procedure.title) }
            @if let Some(preparation) = &procedure.preparation { (line(preparation)) }
            @for one in &procedure.steps { (step(one)) }
            @if !procedure.finally.is_empty() { h3 { (FINALLY) } }
            @for one in &procedure.finally { (step(one)) }
        }
    };
    document(&format!("Runbook {}", runbook.name), &content)
}

fn step(Instruction { number, name, description, lines, .. }: &Instruction) -> Html {
    html! {
        section {
            h3 { (number) ". " (name) }
            @if let Some(description) = description { p { (description) } }
            @for one in lines { (line(one)) }
            p { label { input type="checkbox"; " Done" } " " span contenteditable { "at ______ by ______" } }
        }
    }
}

fn line(Line { label, text, code }: &Line) -> Html {
    html! {
        p { b { (label) } " " (text) }
        @if let Some(code) = code { pre { code { (code) } } }
    }
}
