//! What triggers and scheduled drills have done, and how their runs ended.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use baton_client::view::{AutomationList, Firing, FiringResult, RunStatus, RunView};
use baton_client::{Client, DecisionKind, Error};
use baton_plan::duration::describe;
use maud::{Html, html};

use super::layout::Card;
use super::page_clock::date_time;
use super::promotion;
use super::runs::run_link;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::address;
use crate::badge::{Badge, run_badge, status_badge, verdict_badge};
use crate::format::shorten;
use crate::rendered_page::Part;
use crate::rights::Rights;
use crate::text::prose;

const MAX_RUNS: usize = 50;
/// Limited separately, so that an alert that flaps does not displace the runs.
const MAX_WITHOUT_RUN: usize = 20;
const MAX_REASON_CHARS: usize = 240;
const DAY_MS: i64 = 86_400_000;

#[derive(Debug, Clone, Default)]
pub(super) struct Firings {
    /// Newest first.
    rows: Vec<Row>,
    /// The wall times of the firings beyond the limits.
    omitted_ms: Vec<i64>,
}

#[derive(Debug, Clone)]
struct Row {
    kind: String,
    name: String,
    firing: Firing,
    /// `None` if it started no run, or if the cluster no longer keeps it.
    run: Option<Arc<RunView>>,
}

fn fired_ms(firing: &Firing) -> i64 {
    firing.at.map_or(0, |at| at.as_ms())
}

impl Firings {
    pub(super) fn newest(lists: &[&AutomationList]) -> Firings {
        let mut all = Vec::new();
        for list in lists {
            for one in &list.automations {
                all.extend(one.firings.iter().map(|firing| (&list.kind, &one.name, firing)));
            }
        }
        all.sort_by_key(|(.., firing)| Reverse(firing.at));
        let (mut firings, mut runs, mut others) = (Firings::default(), 0..MAX_RUNS, 0..MAX_WITHOUT_RUN);
        for (kind, name, firing) in all {
            let room = if firing.run.is_some() { &mut runs } else { &mut others };
            match room.next() {
                Some(_) => firings.rows.push(Row {
                    kind: kind.clone(),
                    name: name.clone(),
                    firing: firing.clone(),
                    run: None,
                }),
                None => firings.omitted_ms.push(fired_ms(firing)),
            }
        }
        firings
    }

    /// An ended run is read again only if its status changes.
    pub(super) async fn fetch_runs(
        &mut self,
        client: &Client,
        before: Option<&Firings>,
    ) -> Result<(), Error> {
        for Row { firing, run, .. } in &mut self.rows {
            let Some(id) = &firing.run else { continue };
            let is_final =
                |known: &Arc<RunView>| known.has_ended() && firing.run_status.as_ref() == Some(&known.status);
            let known = before.and_then(|before| before.rows.iter().find(|row| row.firing == *firing));
            *run = match known.and_then(|known| known.run.clone()).filter(is_final) {
                None => client.get_kept_run(id, true).await?.map(Arc::new),
                known => known,
            };
        }
        Ok(())
    }

    pub(super) fn render(&self, now_ms: i64, rights: &Rights) -> Part {
        let is_recent = |ms: i64| now_ms - ms < DAY_MS;
        // A run that has not ended is never folded away.
        let (recent, earlier): (Vec<_>, Vec<_>) = self.rows.iter().partition(|row| {
            is_recent(fired_ms(&row.firing))
                || row.run.as_ref().is_some_and(|run| run.ended_at.is_none_or(|at| is_recent(at.as_ms())))
        });
        let mut counts = BTreeMap::<_, usize>::new();
        for Badge { class, glyph, word } in recent.iter().map(|row| row.result().0) {
            *counts.entry((class != "you", class, glyph, word)).or_default() += 1;
        }
        let note = html! {
            span class="counts" { @for ((_, class, glyph, word), count) in counts { (Badge::new(class, glyph, format!("{word}: {count}"))) " " } }
        };
        let omitted = self.omitted_ms.iter().filter(|ms| is_recent(**ms)).count();
        let columns = [Short("Time"), Text("Cause"), Text("Result"), Text("Run")];
        let render = |rows: &[&Row]| table(columns, rows.iter().map(|row| row.render(rights)));
        Card::new("firings", "The last 24 hours").note(note).render(html! {
            @if recent.is_empty() { p { "No trigger has fired, and no drill was due." } } @else { (render(&recent)) }
            @if omitted > 0 { p { "Not shown or counted: " (omitted) " more. " code { "baton trigger show NAME" } " lists those of a trigger." } }
            @if !earlier.is_empty() { details id="earlier" { summary { "Earlier: " (earlier.len()) } (render(&earlier)) } }
        })
    }
}

impl Row {
    /// What came of the firing, and why.
    fn result(&self) -> (Badge, String) {
        let Some(run) = &self.run else {
            let badge = match (&self.firing.run_status, self.firing.result()) {
                (Some(status), _) => status_badge(RunStatus::from_name(status), false),
                (_, FiringResult::Watched) => Badge::new("rest", "skip", "only recorded"),
                (_, FiringResult::Held) => Badge::new("you", "skip", "not started"),
                _ => Badge::new("rest", "skip", &self.firing.result),
            };
            return (badge, self.firing.reason.clone().unwrap_or_default());
        };
        if run.drill && run.has_ended() {
            let (verdict, why) = run.drill_verdict(describe);
            return (Badge { word: format!("drill {}", verdict.word()), ..verdict_badge(verdict) }, why);
        }
        (run_badge(run), run.reason.clone().unwrap_or_default())
    }

    fn render(&self, rights: &Rights) -> [Html; 4] {
        let (badge, why) = self.result();
        let result = html! {
            (badge)
            @if let Some(run) = self.run.as_ref().filter(|run| run.has_ended()) {
                " after " (describe(run.elapsed_ms))
                @if let Some(ms) = run.objectives.rto_ms.filter(|ms| !run.drill && run.recovery.elapsed_ms > *ms) {
                    " " (Badge::new("bad", "risk", format!("objective {} missed", describe(ms))))
                }
            }
            @if !why.is_empty() { p { small { (prose(&shorten(&why, MAX_REASON_CHARS))) } } }
            @if let Some(run) = &self.run {
                @for moved in &run.promotions { (promotion::render(moved)) }
                @for alarm in &run.alarms { p { strong { (prose(alarm)) } } }
            }
        };
        let run = html! {
            @if let Some(run) = &self.run {
                (run_link(&run.run, false))
                @if run.status() == RunStatus::Running && rights.can_decide(DecisionKind::Cancel, run, None) {
                    p { a href={ (address::run(&run.run)) "#course-form" } { "Pause or cancel…" } }
                }
            } @else if let Some(id) = &self.firing.run { (id) " " small { "deleted" } }
        };
        let cause = html! { b { (self.name) } " " small class="tag" { (self.kind) } p { small { (prose(&shorten(&self.firing.cause, MAX_REASON_CHARS))) } } };
        [date_time(self.firing.at), cause, result, run]
    }
}

#[cfg(test)]
mod tests {
    use baton_client::view::Time;

    use super::*;
    use crate::samples::{START_MS, approval, run};

    fn row(hours_ago: i64, mut run: RunView) -> Row {
        let at = Some(Time::from_ms(START_MS - hours_ago * 3_600_000));
        run.ended_at = at.filter(|_| run.status() != RunStatus::Running);
        let (cause, result) = ("east is silent".into(), "started".into());
        let firing = Firing {
            at,
            cause,
            result,
            run: Some(run.run.clone()),
            run_status: Some(run.status.clone()),
            reason: None,
        };
        Row { kind: "trigger".into(), name: "east-lost".into(), firing, run: Some(run.into()) }
    }

    #[test]
    fn the_last_day_is_counted_by_how_each_run_ended() {
        let ended = |status: &str| RunView { status: status.into(), ..run(Vec::new()) };
        let mut slow_drill = RunView { drill: true, ..ended("succeeded") };
        slow_drill.objectives.rto_ms = Some(1000);
        let rows = vec![
            row(1, ended("succeeded")),
            Row { run: None, ..row(2, ended("succeeded")) },
            row(3, slow_drill),
            row(30, run(vec![approval("ok", None)])),
            row(31, ended("canceled")),
        ];
        let page = Firings { rows, omitted_ms: Vec::new() }
            .render(START_MS, &Rights::default())
            .markup()
            .into_string();
        for text in ["succeeded: 2", "drill failed: 1", "needs a decision: 1", "Earlier: 1"] {
            assert!(page.contains(text), "{text}: {page}");
        }
        assert!(!page.contains("running") && !page.contains("canceled: "), "{page}");
    }
}
