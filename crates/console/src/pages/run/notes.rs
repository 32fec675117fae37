//! The notes of a run, and the form that adds one.

use baton_client::view::Event;
use maud::html;

use super::context::Context;
use crate::address;
use crate::pages::form::Form;
use crate::pages::layout::Card;
use crate::pages::page_clock::date_time;
use crate::rendered_page::Part;

pub(super) fn render(context: &Context<'_>, notes: &[Event]) -> Part {
    let form = Form::new("note-form", address::run(&context.run.run), Vec::new());
    let form = Form { is_note: true, is_disabled: context.is_stale, ..form };
    Card::new("notes", "Notes").render(html! {
        @for note in notes { p { small { (date_time(note.at)) } " " (note.text) } }
        @if context.forms.rights.can_add_note(&context.run.plan) {
            (form.render_collapsed(context.forms, html! { "Add a note…" }))
        } @else if notes.is_empty() {
            p { "None." }
        }
    })
}
