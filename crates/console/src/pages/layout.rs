//! The layout that all pages share: head, navigation bar, cards and warnings.

use std::sync::atomic::{AtomicBool, Ordering};

use baton_client::view::Time;
use maud::{DOCTYPE, Html, html};

use super::page_clock::time;
use super::svg::sprite;
use crate::badge::{Badge, glyph};
use crate::format;
use crate::rendered_page::Part;
use crate::text::{prose, replace_controls};

/// The navigation bar.
const SECTIONS: [(&str, &str); 6] = [
    ("/", "Overview"),
    ("/runs", "Runs"),
    ("/plans", "Plans"),
    ("/drills", "Drills"),
    ("/automation", "Automation"),
    ("/cluster", "Cluster"),
];

static IS_PRACTICE: AtomicBool = AtomicBool::new(false);

/// Marks every page that this process serves as part of a practice, so that nobody takes it for the real cluster.
pub fn mark_as_practice() {
    IS_PRACTICE.store(true, Ordering::Relaxed);
}

/// The cluster and the person that the header of a page names.
#[derive(Debug, Clone, Default)]
pub(crate) struct Visitor {
    pub(crate) cluster: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) can_log_out: bool,
}

tokio::task_local! {
    /// The sender of the current request.
    pub(crate) static VISITOR: Visitor;
}

#[derive(Debug, Default)]
pub(crate) struct Head<'a> {
    pub(crate) title: &'a str,
    /// The address of the current entry in the navigation bar.
    pub(crate) section: &'a str,
    /// The address of the page's updates, and its version.
    pub(crate) live: Option<(String, u64)>,
    /// The wall time by which the clocks on the page count.
    pub(crate) now_ms: Option<i64>,
    /// The consoles on which the page can continue if this one dies.
    pub(crate) peers: &'a [String],
    /// The run whose steps a search from this page includes.
    pub(crate) run: Option<&'a str>,
    /// The text in the search field.
    pub(crate) search: &'a str,
}

pub(crate) fn render(head: &Head<'_>, body: &Html) -> Html {
    let live = head.live.as_ref();
    let practice = IS_PRACTICE.load(Ordering::Relaxed).then_some("Practice · ");
    let visitor = VISITOR.try_with(Visitor::clone).unwrap_or_default();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (practice.unwrap_or_default()) (head.title) }
                link rel="stylesheet" href="/console.css";
                link rel="icon" href="/icon.svg" type="image/svg+xml";
                script type="module" src="/console.js" {}
            }
            body data-prefix=[practice] data-live=[live.map(|live| &live.0)] data-version=[live.map(|live| live.1)] data-now=[head.now_ms] data-peers=(head.peers.join(" ")) {
                svg class="sprite" aria-hidden="true" { (sprite()) }
                header class="top" {
                    a class="skip" href="#main" { "Skip to the content" }
                    a class="home" href="/" { "Baton" }
                    nav aria-label="Pages" {
                        @for (address, name) in SECTIONS { a href=(address) aria-current=[(head.section == address).then_some("page")] { (name) } }
                    }
                    form role="search" action="/search" {
                        input type="search" id="search" name="q" value=(head.search) aria-label="Search services, runs, plans, steps and agents" placeholder="Search" required;
                        @if let Some(run) = head.run { input type="hidden" name="run" value=(run); }
                    }
                    div class="status" { span id="connection" role="status" {} span id="zone" { "Times in UTC" } }
                    @if visitor.name.is_some() || visitor.cluster.is_some() {
                        div id="visitor" {
                            @if let Some(cluster) = &visitor.cluster { b title="Cluster" { (cluster) } " " }
                            @if let Some(name) = &visitor.name { bdi { (name) } }
                            @if visitor.can_log_out { form method="post" action="/logout" { button { "Log out" } } }
                        }
                    }
                }
                main id="main" {
                    @if practice.is_some() {
                        p class="alert" { b { "This is a practice." } " Nothing is executed, and this is not your real cluster." }
                    }
                    p class="alert" id="offline" role="status" hidden {
                        b { "The console does not answer." }
                        " This page shows the last known state and reconnects automatically. Runs do not depend on the console."
                        @if !head.peers.is_empty() { " All consoles:" @for peer in head.peers { " " a href=(peer) { (peer) } } }
                    }
                    (body)
                }
                (shortcuts())
            }
        }
    };
    Html::from_already_escaped(replace_controls(page.into_string()))
}

/// A page that only says why the requested one cannot be shown.
pub(crate) fn render_error(why: &str, notice: &Html) -> Html {
    let text = prose(&format::sentence(why));
    let body = html! { (notice) section class="lead" { h1 { "This page cannot be shown" } p { (text) } } };
    render(&Head { title: "Error · Baton", ..Head::default() }, &body)
}

fn shortcuts() -> Html {
    let keys = [
        ("/", "Search"),
        ("!", "Next question"),
        ("1–9", "Select an answer"),
        ("j k", "Next or previous step or run"),
        ("c", "Next step on the critical path"),
        ("g t e", "Dependencies, timeline, events"),
        ("Esc", "Back"),
        ("?", "This list"),
    ];
    html! {
        dialog id="keys" aria-labelledby="keys-title" {
            h2 id="keys-title" { "Keyboard shortcuts" }
            dl class="pairs" { @for (key, what) in keys { dt { @for one in key.split(' ') { kbd { (one) } " " } } dd { (what) } } }
            p { small { "No shortcut submits a decision. Press Enter in the form to do that." } }
            form method="dialog" { button class="button" { "Close" } }
        }
        footer class="foot" {
            @for (key, what) in [("/", "Search"), ("!", "Next question"), ("?", "All shortcuts")] { span { kbd { (key) } " " (what) } }
        }
    }
}

/// A section of a page with a heading. The first one on a page has the page's title.
pub(super) struct Card {
    id: &'static str,
    title: &'static str,
    is_first: bool,
    /// Shown next to the title.
    note: Html,
}

impl Card {
    pub(super) fn new(id: &'static str, title: &'static str) -> Card {
        Card { id, title, is_first: false, note: html! {} }
    }

    pub(super) fn first(self) -> Card {
        Card { is_first: true, ..self }
    }

    pub(super) fn note(self, note: Html) -> Card {
        Card { note, ..self }
    }

    pub(super) fn render(self, content: Html) -> Part {
        let title_id = format!("{}-title", self.id);
        let card = html! {
            section class="card" id=(self.id) aria-labelledby=(title_id) {
                header {
                    @if self.is_first { h1 id=(title_id) { (self.title) } } @else { h2 id=(title_id) { (self.title) } }
                    (self.note)
                }
                (content)
            }
        };
        Part::new(self.id, card)
    }
}

/// The heading of a page about services, with the glyph and the colour of the worst health.
pub(super) fn render_headline(text: &str, worst: Option<Badge>) -> Html {
    html! { h1 class={ "headline " (worst.as_ref().map_or("", |badge| badge.class)) } { @if let Some(badge) = worst { (glyph(badge.glyph)) } span { (text) } } }
}

/// An item of a list with the class `risks`.
pub(super) fn render_risk(class: &str, problem: Html, remedy: Html) -> Html {
    html! { li class=(class) { (glyph("risk")) div { b { (problem) } p { (remedy) } } } }
}

/// The warning that a page shows while the cluster has no leader.
pub(super) fn stale_warning(since_ms: Option<i64>) -> Part {
    let warning = html! {
        div id="stale" role="status" {
            @if let Some(since_ms) = since_ms {
                p class="alert" {
                    b { "No majority of the coordinators answers." }
                    " This page shows the state at " (time(Some(Time::from_ms(since_ms)))) ". Running steps continue, but no new step \
                      starts and no decision is possible. The page updates automatically when a majority is back."
                }
            }
        }
    };
    Part::new("stale", warning)
}
