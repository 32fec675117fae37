//! An alert starts its plan once, however often it is repeated, and not after it was resolved. An alert that keeps
//! firing starts a run eventually, even if the start was held back.

use std::collections::BTreeMap;

use baton_engine::Command;
use baton_engine::run::Run;
use baton_plan::automation::Kind;

use crate::marks::Mark;
use crate::world::World;

/// The history of an alert since its trigger was registered: the log indexes at which it first fired and was first
/// resolved.
#[derive(Default)]
struct AlertHistory {
    began: Option<u64>,
    repeated: bool,
    over: Option<u64>,
}

/// Finds an alert that is still firing and has started no run.
pub(crate) fn find_unhandled(world: &World) -> Option<String> {
    let histories = alert_histories(world).into_iter();
    let firing = histories.filter(|(_, history)| history.began.is_some() && history.over.is_none());
    firing.map(|(name, _)| name).find(|name| runs(world, name).next().is_none())
}

pub(super) fn check_at_end(world: &mut World) {
    for (name, history) in alert_histories(world) {
        let started: Vec<_> = runs(world, &name).map(|run| (run.id.clone(), run.started.index)).collect();
        if started.len() > 1 {
            world.record_violation("alerts", format!("{name} fired once, and started {started:?}"));
        }
        if let Some(over) = history.over
            && let Some((run, _)) = started.iter().find(|(_, index)| *index > over)
        {
            let what = format!("{name} was over in entry {over}, and started {run} later");
            world.record_violation("alerts", what);
        }
        if history.repeated {
            world.hit(Mark::Repeated);
        }
        if history.over.is_some() {
            world.hit(Mark::Resolved);
        }
        if let (Some(began), Some((_, started))) = (history.began, started.first())
            && *started > began
        {
            world.hit(Mark::Held);
        }
    }
}

/// The runs that an alert has started.
fn runs<'a>(world: &'a World, name: &'a str) -> impl Iterator<Item = &'a Run> {
    let runs = world.applied_log.state.runs.values().map(|run| &**run);
    runs.filter(move |run| run.frames[0].params.get("alert").is_some_and(|alert| alert == name))
}

fn alert_histories(world: &World) -> BTreeMap<String, AlertHistory> {
    let (mut alert_histories, mut is_awaited) = (BTreeMap::<_, AlertHistory>::new(), false);
    let log = &world.applied_log;
    for ((entry, replies), index) in log.entries.iter().zip(&log.replies).zip(1..) {
        let commands = entry.batch.iter().flat_map(|batch| &batch.commands);
        for (command, _) in commands.zip(replies).filter(|(_, reply)| reply.is_ok()) {
            let signal = match command {
                Command::RegisterAutomation { automation, .. } if automation.kind() == Kind::Trigger => {
                    is_awaited = true;
                    continue;
                }
                Command::ReceiveSignal { signal, .. } if is_awaited => signal,
                _ => continue,
            };
            let history = alert_histories.entry(signal.labels["alert"].clone()).or_default();
            if signal.resolved {
                history.over.get_or_insert(index);
            } else {
                history.repeated |= history.began.is_some();
                history.began.get_or_insert(index);
            }
        }
    }
    alert_histories
}
