//! What Baton is doing for a service.

use baton_engine::State;
use baton_engine::managed::{ManagedState, Progress, Task};
use baton_plan::duration;
use baton_plan::managed::{Job, Verb};

const NOTABLE_STILL_MS: u64 = 10_000;

/// The runs that work on a service, each with its purpose, such as `makes west the primary`.
pub fn work(state: &State, name: &str) -> Vec<(String, String)> {
    match state.service(name).and_then(|(_, record)| record.managed()) {
        Some(record) => {
            let progress =
                |task: &Task| Some(describe_progress(record.sides.get(&task.side)?.progress.as_ref()?));
            record
                .tasks
                .iter()
                .map(|(run, task)| {
                    (run.clone(), describe(record, task) + &progress(task).unwrap_or_default())
                })
                .collect()
        }
        None => {
            let run = state.run_changing(name).filter(|run| !run.calls_person());
            Vec::from_iter(run.map(|run| (run.id.clone(), format!("runs the plan {}", run.plan))))
        }
    }
}

fn describe_progress(progress: &Progress) -> String {
    let text = Some(progress.report.text.clone()).filter(|text| !text.is_empty());
    let time = match progress.still_ms() {
        0..NOTABLE_STILL_MS => {
            progress.left_ms().map(|ms| format!("about {} left", duration::describe(ms / 1000 * 1000)))
        }
        ms => Some(format!("no progress for {}", duration::describe(ms))),
    };
    let parts = [text, progress.percent().map(|percent| format!("{percent} %")), time];
    let parts = Vec::from_iter(parts.into_iter().flatten());
    if parts.is_empty() { String::new() } else { format!(": {}", parts.join(", ")) }
}

pub(crate) fn describe(record: &ManagedState, Task { job, side, .. }: &Task) -> String {
    match job {
        Job::Start => format!("starts {side}"),
        Job::Stop
            if record
                .sides
                .get(side)
                .is_some_and(|own| own.attempts.values().any(|verb| *verb == Verb::Maintain)) =>
        {
            format!("maintains {side}")
        }
        Job::Stop => format!("stops {side}"),
        Job::Move => format!("makes {side} the primary"),
        Job::Follow => format!("makes {side} a replica"),
        Job::Route => format!("points clients at {side}"),
        Job::Synchronize => "changes the replicas for which commits wait".to_owned(),
        Job::Drain => format!("takes {side} out of the traffic"),
        Job::Admit => format!("gives traffic to {side}"),
        _ => format!("changes {side}"),
    }
}
