//! The longest gaps between the renewals of a service's lease.

use baton_client::view::RenewalGap;
use baton_plan::duration::describe;
use maud::html;

use crate::pages::layout::Card;
use crate::pages::page_clock::date_time;
use crate::rendered_page::Part;

pub(super) fn render(gaps: &[RenewalGap]) -> Part {
    if gaps.is_empty() {
        return Part::new("gaps", html! { div id="gaps" {} });
    }
    Card::new("gaps", "Longest gaps between renewals").render(html! {
        ul class="rows" { @for gap in gaps { li {
            strong { (date_time(Some(gap.ended_at))) ", " (describe(gap.lasted_ms)) } ": "
            @match gap.covering_ms { Some(ms) => { "a lease of " (describe(ms)) }, None => "no lease" } " covers that"
        } } }
    })
}
