//! The report about a watched service, with a timeline.

use baton_client::view::{Episode, Time, WatchReport, WatchedOutage};
use baton_client::{Client, Error};
use baton_plan::duration::describe;
use baton_report::watch::{coverage, happened, harm, help, would, would_have_hurt, would_in};
use maud::{Html, html};

use super::layout::{Card, render_headline, stale_warning};
use super::page_clock::{date_time, system_time_ms};
use super::scale::Scale;
use crate::rendered_page::{Part, RenderedPage};
use crate::text::prose;
use crate::{address, format};

#[derive(Debug, Clone)]
pub(crate) struct Data {
    name: String,
    report: WatchReport,
    fetched_ms: i64,
    is_stale: bool,
}

/// A span of wall time, with the class of its colour.
type Bar = (&'static str, i64, i64);

impl Data {
    pub(super) async fn fetch(client: &Client, name: &str) -> Result<Data, Error> {
        let (details, is_stale) = match client.get_service(name, false).await {
            Err(Error::NoQuorum(_)) => (client.get_service(name, true).await?, true),
            answer => (answer?, false),
        };
        let report = details
            .service
            .watch
            .ok_or_else(|| Error::NotFound(format!("Baton has never watched {name}.")))?;
        Ok(Data { name: name.to_owned(), report, fetched_ms: system_time_ms(), is_stale })
    }

    pub(super) fn render(&self) -> RenderedPage {
        let (name, report) = (&self.name, &self.report);
        let title =
            format!("Baton would {}have hurt {name}", if would_have_hurt(report) { "" } else { "not " });
        let lead = html! { section class="lead" id="lead" {
            (render_headline(&title, None))
            p { a href=(address::service(name)) { (name) } ", watched since " (date_time(Some(report.since))) ". " (coverage(report)) }
        } };
        let needless = report.episodes.iter().filter(|one| one.is_needless);
        let texts =
            |texts: &[String]| html! { ul class="rows" { @for text in texts { li { (prose(text)) } } } };
        let parts = vec![
            stale_warning(self.is_stale.then_some(self.fetched_ms)),
            Part::new("lead", lead),
            Card::new("timeline", "Timeline").render(self.render_timeline()),
            Card::new("harm", "Would Baton have hurt?").render(html! {
                p { (prose(&harm(report).join(" "))) }
                ul class="rows" { @for one in needless { (render_episode(one)) } }
            }),
            Card::new("help", "Would it have helped?").render(html! {
                p { (help(report).join(" ")) }
                ul class="rows" { @for one in &report.outages { (render_outage(one)) } }
            }),
            Card::new("to-fix", "What must be fixed first?").render(html! {
                @if report.to_fix.is_empty() { p { "Baton has found nothing." } } @else { (texts(&report.to_fix)) }
                @if !report.not_examined.is_empty() { p { b { "Not examined" } } (texts(&report.not_examined)) }
            }),
            Card::new("episodes", "All episodes").render(html! {
                @if report.episodes.is_empty() { p { "Baton would have done nothing." } }
                ul class="rows" { @for one in &report.episodes { (render_episode(one)) } }
                @if report.dropped_episodes > 0 { p { (report.dropped_episodes) " earlier ones are not kept." } }
            }),
        ];
        RenderedPage::new(&title, parts)
    }

    fn render_timeline(&self) -> Html {
        let (report, now_ms) = (&self.report, self.report.until.map_or(self.fetched_ms, Time::as_ms));
        let span = |class, began: Time, ended: Option<Time>| {
            (class, began.as_ms(), ended.map_or(now_ms, Time::as_ms))
        };
        let outages = report.outages.iter().map(|one| span("bad", one.began_at, one.ended_at));
        let episodes = |is_needless: bool, class| {
            let acted = report
                .episodes
                .iter()
                .filter(|one| one.is_needless == is_needless && (is_needless || one.action.is_some()));
            Vec::from_iter(acted.map(|one| span(class, one.began_at, one.ended_at)))
        };
        let watched = span("done", report.since, report.until);
        render_lanes(&[
            ("outages", [watched].into_iter().chain(outages).collect()),
            ("repairs", episodes(false, "work")),
            ("harm", episodes(true, "you")),
        ])
    }
}

fn render_lanes(lanes: &[(&str, Vec<Bar>)]) -> Html {
    let bars = || lanes.iter().flat_map(|(_, bars)| bars);
    let zero_ms = bars().map(|(_, from, _)| *from).min().unwrap_or(0);
    let offset = |ms: i64| u64::try_from(ms - zero_ms).unwrap_or(0);
    let scale = Scale::with_room_for(bars().map(|(.., until)| offset(*until)).max().unwrap_or(0));
    html! {
        div class="plot" {
            @for (name, bars) in lanes {
                small { (name) }
                svg class="track" aria-hidden="true" { @for (class, from, until) in bars {
                    @let (y, height) = if *class == "done" { (9, 4) } else { (5, 12) };
                    g class=(class) { rect class="bar" y=(y) height=(height) x=(scale.position(offset(*from))) width=(scale.length(until.abs_diff(*from))) {} }
                } }
            }
            small {}
            svg class="track" aria-hidden="true" { @for (ms, label) in scale.ticks() { text x=(scale.position(ms)) y="13" { (label) } } }
        }
    }
}

fn render_episode(episode: &Episode) -> Html {
    html! { li {
        p { b { (date_time(Some(episode.began_at))) } ": " (prose(&episode.cause)) }
        p { "Baton would have " (prose(&would(episode))) ". In fact, " (happened(episode)) "." }
    } }
}

/// The plot compares the real outage with the time until Baton's first action.
fn render_outage(outage: &WatchedOutage) -> Html {
    let began_ms = outage.began_at.as_ms();
    let bar = |class, ms: u64| (class, began_ms, began_ms.saturating_add_unsigned(ms));
    let waited = outage.acted_after_ms.map(|ms| ("delay", vec![bar("work", ms)]));
    html! { li {
        p { b { (date_time(Some(outage.began_at))) ", " (describe(outage.lasted_ms)) @if outage.ended_at.is_none() { " so far" } } ": " (prose(&outage.cause)) }
        p { "Baton would have: " (prose(&would_in(outage))) "." @if let Some(one) = &outage.episode { " " (format::sentence(&format!("in fact, {}", happened(one)))) } }
        (render_lanes(&Vec::from_iter([("down", vec![bar("bad", outage.lasted_ms)])].into_iter().chain(waited))))
    } }
}
