//! One card for each lost region: its services in their order, the questions that they share, and the decisions about all of them.

use std::collections::{BTreeMap, BTreeSet};

use baton_client::view::{Move, MoveList, MoveQuestion, MoveStatus, RegionList, RegionStatus};
use maud::{Html, html};

use super::form::{Form, FormOptions, Offer};
use super::page_clock::time;
use super::services::service_link;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::badge::{Badge, glyph};
use crate::rendered_page::Part;
use crate::rights::ALL_PLANS;
use crate::text::prose;
use crate::{address, format};

const MAX_OPEN_ROWS: usize = 10;
const MAX_NAMED_SERVICES: usize = 5;

/// The moves of one card. Without a region, they leave regions that answer.
struct Card<'a> {
    region: Option<&'a str>,
    list: MoveList,
}

fn cards(all: &MoveList) -> Vec<Card<'_>> {
    let regions = all.lost_regions.iter().map(|region| Some(region.as_str())).chain([None]);
    let cards = regions.map(|region| {
        let is_own = |one: &&Move| {
            one.from.as_ref().filter(|from| all.lost_regions.contains(from)).map(String::as_str) == region
        };
        let mut list = MoveList::default();
        list.moves.extend(all.moves.iter().filter(is_own).cloned());
        Card { region, list }
    });
    cards.filter(|card| card.list.moves.iter().any(|one| one.status() != MoveStatus::Refused)).collect()
}

/// The runs whose questions the cards show.
pub(super) fn covered_runs(all: &MoveList) -> BTreeSet<&str> {
    let offers =
        all.offers.iter().filter(|_| all.moves.iter().any(|one| one.status() == MoveStatus::Planned));
    all.moves.iter().filter_map(|one| one.run.as_ref()).chain(offers).map(String::as_str).collect()
}

/// The services for which the card of a lost region has the action or the progress.
pub(super) fn covered_services(all: &MoveList) -> BTreeSet<&str> {
    let is_open = |one: &&Move| one.is_under_way() || one.status() == MoveStatus::Planned;
    let is_lost = |one: &&Move| one.from.as_ref().is_some_and(|from| all.lost_regions.contains(from));
    all.moves.iter().filter(is_open).filter(is_lost).map(|one| &*one.service).collect()
}

pub(super) fn count_questions(all: &MoveList) -> usize {
    cards(all).iter().map(Card::count_questions).sum()
}

/// Identifies the question of one run in a form, so that an answer covers only the questions that the visitor has seen.
pub(crate) fn question_id((one, asked): &(&Move, &MoveQuestion)) -> String {
    format!("{}/{}", one.run.as_deref().unwrap_or_default(), asked.question.unwrap_or(0))
}

pub(super) fn render(all: &MoveList, regions: &RegionList, forms: &FormOptions) -> Part {
    Part::new(
        "moves",
        html! { div class="stack" id="moves" { @for card in cards(all) { (card.render(regions, forms)) } } },
    )
}

impl Card<'_> {
    fn planned(&self) -> Vec<&str> {
        self.list
            .moves
            .iter()
            .filter(|one| one.status() == MoveStatus::Planned)
            .map(|one| &*one.service)
            .collect()
    }

    fn count_questions(&self) -> usize {
        self.list.shared_questions().len() + usize::from(!self.planned().is_empty())
    }

    fn render(&self, regions: &RegionList, forms: &FormOptions) -> Html {
        let (moves, id) = (&self.list.moves, format!("moves-{}", self.region.unwrap_or_default()));
        let done = moves.iter().filter(|one| one.is_done()).count();
        let state = regions.regions.iter().find(|one| Some(&*one.region) == self.region);
        let is_declared = state.is_some_and(|one| one.status() == RegionStatus::Lost);
        let services = format::count(moves.len(), "service");
        let title = match self.region {
            Some(region) => format!(
                "{region} is {}: {done} of {services} moved",
                if is_declared { "lost" } else { "unreachable" }
            ),
            None => format!("{services} being moved"),
        };
        let mut counts = BTreeMap::<MoveStatus, usize>::new();
        moves.iter().for_each(|one| *counts.entry(one.status()).or_default() += 1);
        // A long list shows the flaws first, and then the moves that are next.
        let mut open =
            Vec::from_iter(moves.iter().filter(|one| moves.len() <= MAX_OPEN_ROWS || !one.is_done()));
        open.sort_by_key(|one| {
            moves.len() <= MAX_OPEN_ROWS || !matches!(one.status(), MoveStatus::Refused | MoveStatus::Failed)
        });
        let asks = self.count_questions() > 0;
        html! {
            section class={ "moves " (if asks { "question" } else { "card" }) } id=(id) {
                h2 { @if asks { (glyph("asks")) } span { (title) } }
                @if let Some(since) = state.and_then(|one| one.silent_since) { p { "No answer since " (time(Some(since))) } }
                @if self.region.is_some() { progress max=(moves.len()) value=(done) aria-label="Services moved" {} }
                p class="counts" { @for (status, count) in counts { (badge(status, &format!("{count} "))) " " } }
                @let region = self.region.filter(|_| done < moves.len());
                @if let Some(region) = region { (self.render_move_form(region, forms)) }
                @for group in self.list.shared_questions() { (render_question(&group, forms)) }
                @if let Some(region) = region.filter(|_| !is_declared) { (render_lost_form(region, forms)) }
                @if !open.is_empty() { (render_table(open.into_iter().take(MAX_OPEN_ROWS))) }
                @if moves.len() > MAX_OPEN_ROWS { details id={ (id) "-all" } { summary { "All " (services) ", in their order" } (render_table(moves.iter())) } }
            }
        }
    }

    fn render_move_form(&self, region: &str, forms: &FormOptions) -> Html {
        let planned = self.planned().len();
        let moves = self.list.moves.iter().filter(|one| one.status() == MoveStatus::Planned);
        let losses = Vec::from_iter(moves.flat_map(|one| &one.loss).map(|loss| loss.ms));
        let effect = format!(
            "Takes {} out of {region}, each after the services that it needs.{}",
            format::count(planned, "service"),
            describe_worst_loss(&losses)
        );
        let offer = Offer { is_preselected: true, ..Offer::new("move", "Move the services", &effect) };
        let form = Form {
            hidden: vec![("region", region)],
            omits_reason: true,
            ..Form::new(format!("move-{region}"), "/", vec![offer])
        };
        html! { @if planned > 0 && forms.rights.has_role("operator", None) { (form.render(forms)) } }
    }
}

/// A sentence to append. It is empty for services without data.
fn describe_worst_loss(losses: &[Option<u64>]) -> String {
    match losses.iter().copied().max_by_key(|ms| ms.unwrap_or(u64::MAX)) {
        None => String::new(),
        Some(None) => " It is unknown how many writes that loses.".to_owned(),
        Some(Some(0)) => " That loses no writes.".to_owned(),
        Some(ms) => format!(" That loses up to {} of writes.", format::data_loss(ms)),
    }
}

/// A wrong answer here allows two writers, so the form is folded, and nothing is selected.
fn render_lost_form(region: &str, forms: &FormOptions) -> Html {
    let effect = format!(
        "Nothing in {region} can act any more, so no move asks for a fence. If that is wrong, two sides can write."
    );
    let offers = vec![Offer::new("lost", "Confirm that it is off", &effect)];
    let form = Form { hidden: vec![("region", region)], ..Form::new(format!("lost-{region}"), "/", offers) };
    html! { @if forms.rights.has_role("operator", ALL_PLANS) { (form.render_collapsed(forms, html! { "If you know that all machines in " (region) " are off…" })) } }
}

fn render_question(group: &[(&Move, &MoveQuestion)], forms: &FormOptions) -> Html {
    let (first, asked) = group[0];
    let ids = Vec::from_iter(group.iter().map(question_id)).join(" ");
    let effect = format!("For {}.", format::count(group.len(), "service"));
    let offers = Vec::from_iter(asked.decisions.iter().map(|decision| Offer::decision(*decision, &effect)));
    let can_answer = !offers.is_empty() && forms.rights.has_role("operator", None);
    let form = Form {
        hidden: vec![("topic", &asked.topic), ("questions", &ids)],
        ..Form::new(format!("topic-{}", asked.topic), "/", offers)
    };
    html! {
        div class="body" {
            div {
                p { b { (format::names(&Vec::from_iter(group.iter().map(|(one, _)| &*one.service)), MAX_NAMED_SERVICES)) } }
                p { (render_service(first)) " asks: " (prose(&asked.text)) }
            }
            @if can_answer { (form.render(forms)) }
        }
    }
}

fn render_service(one: &Move) -> Html {
    html! { @match &one.run { Some(run) => a href=(address::run(run)) { (one.service) }, None => (service_link(&one.service)) } }
}

fn render_table<'a>(moves: impl Iterator<Item = &'a Move>) -> Html {
    let row = |one: &Move| {
        let losses = Vec::from_iter(one.loss.iter().map(|loss| format::data_loss(loss.ms)));
        [
            render_service(one),
            html! { (one.tier) },
            html! { (one.to.as_deref().unwrap_or("–")) },
            html! { (badge(one.status(), "")) @if one.steps_done > 0 && !one.is_done() { " " small { (one.steps_done) " of " (one.steps) " steps" } } },
            html! { @if losses.is_empty() { "–" } @else { (losses.join(", ")) } },
            html! { @match one.reason.as_ref().filter(|_| one.questions.is_empty()) { Some(reason) => p { (prose(reason)) }, None => "–" } },
        ]
    };
    table(
        [Text("Service"), Short("Tier"), Short("To"), Short("Status"), Short("Loss"), Text("Remark")],
        moves.map(row),
    )
}

fn badge(status: MoveStatus, prefix: &str) -> Badge {
    let (class, glyph, word) = match status {
        MoveStatus::Succeeded | MoveStatus::InPlace => ("done", "done", "moved"),
        MoveStatus::Moving => ("work", "running", "moving"),
        MoveStatus::NeedsPerson => ("you", "asks", "asking"),
        MoveStatus::Failed => ("bad", "failed", "failed"),
        MoveStatus::Refused => ("bad", "risk", "cannot move"),
        MoveStatus::Waiting => ("rest", "wait", "waiting"),
        _ => ("rest", "wait", "not begun"),
    };
    Badge::new(class, glyph, format!("{prefix}{word}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_offer_names_the_worst_loss() {
        assert_eq!(describe_worst_loss(&[]), "");
        assert!(describe_worst_loss(&[Some(0), Some(2500)]).contains("up to 2.5"));
        assert!(describe_worst_loss(&[None, Some(2500)]).contains("unknown"));
    }
}
