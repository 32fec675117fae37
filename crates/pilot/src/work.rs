//! What Baton is doing for a service.

use baton_engine::State;
use baton_engine::managed::Task;
use baton_plan::managed::Job;

/// The runs that work on a service, each with its purpose, such as `makes west the primary`.
pub fn work(state: &State, name: &str) -> Vec<(String, String)> {
    match state.service(name).and_then(|(_, record)| record.managed()) {
        Some(record) => record.tasks.iter().map(|(run, task)| (run.clone(), describe(task))).collect(),
        None => {
            let run = state.run_changing(name).filter(|run| !run.calls_person());
            Vec::from_iter(run.map(|run| (run.id.clone(), format!("runs the plan {}", run.plan))))
        }
    }
}

fn describe(Task { job, side, .. }: &Task) -> String {
    match job {
        Job::Start => format!("starts {side}"),
        Job::Stop => format!("stops {side}"),
        Job::Move => format!("makes {side} the primary"),
        Job::Follow => format!("makes {side} a copy"),
        Job::Route => format!("points clients at {side}"),
        Job::Synchronize => "changes the copies for which commits wait".to_owned(),
        Job::Drain => format!("takes {side} out of the traffic"),
        Job::Admit => format!("gives traffic to {side}"),
        _ => format!("changes {side}"),
    }
}
