//! The data that a run has lost by promoting a copy.

use baton_client::view::Promotion;
use baton_plan::duration::describe;
use baton_report::format::format_way;
use maud::{Html, html};

use crate::badge::Badge;

/// Both bounds of the loss, each compared with the objective.
pub(super) fn render(promotion: &Promotion) -> Html {
    let Promotion { data, from, loss_ms, objective_ms, loss_if_writing_ms, .. } = promotion;
    html! {
        p { b { (data) } " " (format_way(promotion)) ". Data loss: " (render_loss(*loss_ms, *objective_ms)) }
        @if loss_if_writing_ms > loss_ms {
            p { "If " (from) " kept writing until its fence: " (render_loss(*loss_if_writing_ms, *objective_ms)) }
        } @else if loss_if_writing_ms.is_none() {
            p { (Badge::new("you", "risk", format!("No fence of {from} was confirmed. If it kept writing, more is lost."))) }
        }
    }
}

pub(super) fn render_loss(loss_ms: Option<u64>, objective_ms: Option<u64>) -> Html {
    html! {
        b class="amount" { @match loss_ms { None => "unknown", Some(0) => "none", Some(ms) => { "up to " (describe(ms)) } } } " "
        @match loss_ms.zip(objective_ms) {
            Some((ms, most_ms)) if ms <= most_ms => (Badge::new("done", "done", format!("objective {} met", describe(most_ms)))),
            Some((_, most_ms)) => (Badge::new("bad", "risk", format!("objective {} missed", describe(most_ms)))),
            None => {},
        }
    }
}
