//! People move one service between three regions, without looking where it is. They queue, skip, retry, cancel and undo
//! at random, and never override a limit.

use baton_client::{Choice, Decision, Start};

use super::session::graceful_start;
use super::{Session, WorkloadContext, plan};
use crate::last::{self, Run};

/// The name of the service, and of its plan.
pub(crate) const SERVICE: &str = "services-move";
/// The first one is active at the start.
pub(crate) const SIDES: [&str; 3] = ["east", "west", "north"];

pub(crate) fn service() -> String {
    format!(
        "apiVersion: baton/v1\nkind: Service\nmetadata: {{name: {SERVICE}}}\nspec: {{regions: [{}], active: [{}], limits: {{atMost: 1}}}}\n",
        SIDES.join(", "),
        SIDES[0]
    )
}

pub(crate) fn plans(world: &WorkloadContext) -> Vec<String> {
    let (late, probe) = (world.command("late", "P", 150, &[]), world.command("probe", "P", 0, &[]));
    let work = format!("idempotent: false, command: {late}, probe: {{command: {probe}, timeout: 5s}}");
    let steps = [
        format!(
            "{{name: stop, region: \"${{params.from}}\", deactivates: {SERVICE}, {work}, undo: {{{work}}}}}"
        ),
        format!(
            "{{name: promote, needs: [stop], region: \"${{params.to}}\", activates: {SERVICE}, {work}, undo: {{{work}}}}}"
        ),
    ];
    let spec = format!(
        "  params: {{from: {{type: region, default: \"${{services.{SERVICE}.active}}\"}}, to: {{type: region}}}}\n  \
         rules: [params.from != params.to]\n"
    );
    vec![plan(SERVICE, &spec, &steps)]
}

pub(crate) async fn client(mut session: Session) {
    while !session.is_over() {
        let mut start = Start { queue: session.random.bool(), ..graceful_start(SERVICE) };
        for name in ["to", "from"].into_iter().take(session.random.usize(1..=2)) {
            start.params.insert(name.to_owned(), SIDES[session.random.usize(..SIDES.len())].to_owned());
        }
        let origin = session.origin();
        session.start(&start, &origin).await;
        session.pause(200..900).await;
        decide(&mut session).await;
    }
}

/// Decides something about each run that waits, and now and then undoes an old one.
async fn decide(session: &mut Session) {
    let Ok(views) = last::runs(&session.client()).await else { return };
    let runs: Vec<Run> =
        views.iter().filter_map(|run| Run::of(run).ok()).filter(|run| run.plan == SERVICE).collect();
    session.resolve_doubts(&runs).await;
    for run in runs.iter().filter(|run| run.needs_operator) {
        let asking =
            run.steps.iter().find(|step| matches!(&*step.status, "awaiting_approval" | "undo_failed"));
        let (decision, word) = match (asking, session.random.bool()) {
            (Some(step), true) => (Decision::Step { step: step.step.clone(), choice: Choice::Skip }, "skip"),
            (Some(step), false) if run.status == "stuck" => {
                (Decision::Step { step: step.step.clone(), choice: Choice::Retry }, "retry")
            }
            (None, true) => (Decision::Resume, "resume"),
            (_, false) => (Decision::Cancel { undo: session.random.bool() }, "cancel"),
        };
        session.decide(&run.run, &decision, word).await;
    }
    if let Some(run) = runs.get(session.random.usize(..runs.len() * 4 + 1)) {
        session.decide(&run.run, &Decision::Undo, "undo").await;
    }
}
