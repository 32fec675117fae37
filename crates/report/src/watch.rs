//! The sentences of the report about a watched service.

use baton_client::view::{Episode, WatchReport, WatchedOutage};
use baton_plan::duration::describe;

fn times(count: u64) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

/// Whether Baton would have fenced or replaced a primary that went on serving.
pub fn would_have_hurt(report: &WatchReport) -> bool {
    report.needless_fences + report.needless_failovers > 0
}

/// The answer to "would Baton have hurt us?".
pub fn harm(report: &WatchReport) -> Vec<String> {
    if !would_have_hurt(report) {
        return vec!["No. It would have fenced no primary that went on serving.".to_owned()];
    }
    let fences = (report.needless_fences > 0).then(|| {
        let remedy = match report.covering_lease_ms {
            Some(ms) => format!("A lease of {} would have avoided that.", describe(ms)),
            None => "No lease is long enough to avoid all of that.".to_owned(),
        };
        format!("Baton would have fenced a primary needlessly {}. {remedy}", times(report.needless_fences))
    });
    let failovers = (report.needless_failovers > 0)
        .then(|| format!("Baton would have begun a needless failover {}.", times(report.needless_failovers)));
    ["Yes.".to_owned()].into_iter().chain(fences).chain(failovers).collect()
}

/// The answer to "would it have helped?". Baton cannot know when its action would have ended an outage.
pub fn help(report: &WatchReport) -> Vec<String> {
    let total = |outages: &[&WatchedOutage]| describe(outages.iter().map(|one| one.lasted_ms).sum());
    let all = Vec::from_iter(&report.outages);
    let helped = Vec::from_iter(report.outages.iter().filter(|one| one.would_be_shorter));
    let left_ms =
        helped.iter().map(|one| one.lasted_ms.saturating_sub(one.acted_after_ms.unwrap_or(0))).sum();
    let mut sentences = vec![match all.len() {
        0 => "There was no outage.".to_owned(),
        1 => format!("There was one outage, of {}.", total(&all)),
        count => format!("There were {count} outages, of {} together.", total(&all)),
    }];
    sentences.extend(match helped.len() {
        _ if all.is_empty() => None,
        0 => Some("Baton would not have served clients much sooner.".to_owned()),
        count => Some(format!(
            "Baton would have shortened {}. Clients waited for {} after Baton would have begun its repair.",
            if all.len() == 1 { "it".to_owned() } else { format!("{count} of them") },
            describe(left_ms)
        )),
    });
    let doubled = report.episodes.iter().filter(|one| one.has_two_primaries).count() as u64;
    sentences
        .extend((doubled > 0).then(|| format!("Two servers were primaries together {}.", times(doubled))));
    sentences
}

/// For how long Baton has watched, and for how long it was blind.
pub fn coverage(report: &WatchReport) -> String {
    format!(
        "Baton has watched for {}, and could not have decided anything for {} of that.",
        describe(report.watched_ms),
        describe(report.blind_ms)
    )
}

/// What Baton would have done first.
pub fn would(episode: &Episode) -> String {
    let side = &episode.side;
    let loss = match episode.loss_ms {
        Some(0) => "losing nothing".to_owned(),
        Some(ms) => format!("losing up to {} of writes", describe(ms.next_multiple_of(100))),
        None => "with an unknown loss".to_owned(),
    };
    let action =
        episode.action.as_deref().map(|action| match (action, &episode.promotes, &episode.question) {
            (_, Some(next), _) => format!("promoted {next}, {loss}"),
            (.., Some(question)) => format!("asked a person: {question}"),
            ("start", ..) => format!("started {side}"),
            ("close", ..) => format!("fenced {side}"),
            ("follow", ..) => format!("made {side} follow the primary"),
            ("commit_alone", ..) => "let commits go on without a replica".to_owned(),
            (other, ..) => other.to_owned(),
        });
    match (episode.fenced_at, action) {
        (Some(fenced), Some(action)) if episode.action_at.is_some_and(|at| at.as_ms() < fenced.as_ms()) => {
            action
        }
        (Some(_), Some(action)) => format!("fenced {side}, and {action}"),
        (Some(_), None) => format!("fenced {side}"),
        (None, action) => action.unwrap_or_else(|| "done nothing".to_owned()),
    }
}

/// The same for an outage, with the time of the action.
pub fn would_in(outage: &WatchedOutage) -> String {
    let action = outage.episode.as_ref().map_or_else(|| "done nothing".to_owned(), would);
    match outage.acted_after_ms {
        Some(ms) => format!("after {}, {action}", describe(ms)),
        None => action,
    }
}

/// What has really happened.
pub fn happened(episode: &Episode) -> String {
    let side = &episode.side;
    let after =
        episode.ended_at.map(|ended| ended.as_ms().abs_diff(episode.began_at.as_ms())).filter(|ms| *ms > 0);
    let after = after.map(|ms| format!(" {} later", describe(ms))).unwrap_or_default();
    let outcome = match (episode.outcome.as_deref(), &episode.replaced_by) {
        (_, Some(next)) => format!("{next} was the primary{after}"),
        (None, _) => "it has not ended".to_owned(),
        (Some("stayed"), _) => format!("{side} stayed the primary, without a restart"),
        (Some("restarted"), _) => format!("{side} was the primary again{after}"),
        (Some("recovered"), _) => format!("{side} served again{after}, without a restart"),
        (Some("reset"), _) => {
            format!("{side} was the primary again{after}, but Baton cannot tell whether it has kept its data")
        }
        (Some("follows"), _) => format!("{side} followed the primary{after}"),
        (Some("promoted"), _) => format!("{side} was the primary{after}"),
        (Some("unseen"), _) => "the file changed before it ended".to_owned(),
        (Some(other), _) => other.to_owned(),
    };
    if episode.has_two_primaries { format!("there were two primaries; {outcome}") } else { outcome }
}
