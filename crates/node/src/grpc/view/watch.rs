//! The report about a watched service.

use std::collections::BTreeSet;

use baton_api as api;
use baton_engine::clients::{Outage, SAME_MOMENT_MS};
use baton_engine::managed::{Action, Episode, Health, Outcome, Watch};
use baton_engine::{Stamp, State};
use baton_pilot::Decision;
use baton_plan::finding::{self, FindingKind};

pub(super) fn report(
    state: &State,
    name: &str,
    decision: &Decision,
    now: Stamp,
    is_listed: bool,
) -> Option<api::WatchReportView> {
    let (record, service) = (state.service(name)?.1, state.managed(name, now)?);
    let (watch, most) = (record.watch()?, if is_listed { 0 } else { usize::MAX });
    let is_watched = |outage: &&Outage| watch.watched_ms(outage.began_wall_ms, outage.began_wall_ms + 1) > 0;
    let outages = record.clients().outages.iter().rev().filter(is_watched);
    // The first problem of a service that does not serve is its outage.
    let problems = decision.problems.iter().skip(usize::from(decision.health == Health::Down));
    let (mut to_fix, mut not_examined) =
        (Vec::from_iter(problems.map(|problem| problem.what.clone())), BTreeSet::new());
    for region in service.record.sides.keys() {
        for one in service.findings(region) {
            if one.name == finding::NOT_EXAMINED {
                not_examined.insert(one.text.clone());
            } else if one.kind == FindingKind::Volatile || one.name == finding::RIVAL && !one.kind.degrades()
            {
                to_fix.push(format!("{name} in {region}: {}", one.text));
            }
        }
        if service.record.sides[region].examination.answered_ms == 0 {
            not_examined.insert(format!("Baton has not examined {region} yet"));
        }
    }
    let lease_ms = service.lease.and_then(|lease| lease.lasts_ms());
    if let Some(ms) = watch.harm().covering_ms().filter(|ms| Some(*ms) > lease_ms) {
        let lasts = baton_plan::duration::format(ms);
        to_fix.push(format!(
            "the lease of {name} is too short for its network; write `lease: {{lasts: {lasts}}}`"
        ));
    }
    Some(api::WatchReportView {
        since_ms: watch.since_wall_ms,
        until_ms: watch.until_wall_ms(),
        watched_ms: watch.watched_ms(0, now.wall_ms),
        blind_ms: watch.blind_ms(0, now.wall_ms),
        needless_fences: watch.harm().fences,
        needless_failovers: watch.harm().failovers,
        covering_lease_ms: watch.harm().covering_ms(),
        outages: outages.take(most).map(|one| outage(watch, one, now)).collect(),
        episodes: watch.episodes.iter().rev().take(most).map(episode).collect(),
        dropped_episodes: watch.dropped,
        to_fix,
        not_examined: not_examined.into_iter().collect(),
    })
}

/// An outage with the first episode of the primary in which Baton would have acted.
fn outage(watch: &Watch, outage: &Outage, now: Stamp) -> api::WatchedOutageView {
    let (began_ms, ended_ms) = (outage.began_wall_ms, outage.ended.map(|ended| ended.wall_ms));
    let until_ms = ended_ms.unwrap_or(now.wall_ms);
    let own = watch.episodes.iter().filter(|one| {
        one.is_primary && one.overlaps(began_ms, until_ms.saturating_add_unsigned(SAME_MOMENT_MS))
    });
    let own = own.min_by_key(|one| one.action.is_none());
    api::WatchedOutageView {
        began_at_ms: began_ms,
        ended_at_ms: ended_ms,
        lasted_ms: u64::try_from(until_ms - began_ms).unwrap_or(0),
        cause: outage.cause.clone(),
        acted_after_ms: own
            .and_then(|one| one.action.as_ref())
            .map(|(_, at_ms)| u64::try_from(at_ms - began_ms).unwrap_or(0)),
        would_be_shorter: own.is_some_and(|one| one.would_shorten(until_ms)),
        episode: own.map(episode),
    }
}

fn episode(one: &Episode) -> api::EpisodeView {
    let mut view = api::EpisodeView {
        side: one.side.clone(),
        is_primary: one.is_primary,
        began_at_ms: one.began.wall_ms,
        cause: one.cause.clone(),
        fenced_at_ms: one.fence.map(|fence| fence.began_wall_ms),
        is_needless: one.harm().fences + one.harm().failovers > 0,
        covering_lease_ms: one.harm().covering_ms(),
        has_two_primaries: one.has_two_primaries,
        ..api::EpisodeView::default()
    };
    if let Some((action, at_ms)) = &one.action {
        (view.action, view.action_at_ms) = (Some(<&str>::from(action).to_owned()), Some(*at_ms));
        match action {
            Action::Promote { side, loss_ms } => {
                (view.promotes, view.loss_ms) = (Some(side.clone()), *loss_ms)
            }
            Action::Ask(text) => view.question = Some(text.clone()),
            _ => {}
        }
    }
    if let Some((outcome, at_ms)) = &one.end {
        (view.outcome, view.ended_at_ms) = (Some(<&str>::from(outcome).to_owned()), Some(*at_ms));
        if let Outcome::Replaced(side) = outcome {
            view.replaced_by = Some(side.clone());
        }
    }
    view
}
