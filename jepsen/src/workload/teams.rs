//! Three teams share the same regions. One moves its services when a region is silent. One takes payments there,
//! independently of the first. One restarts services on alerts.

use std::time::Duration;

use baton_client::{Decision, Start};

use super::session::graceful_start;
use super::{Session, WorkloadContext, alerts, plan, trigger};
use crate::last::{self, Run};

/// Regions without a coordinator: one with two machines, and one with a single machine.
pub(crate) const OUTPOSTS: [(&str, &str); 3] =
    [("south-1", "south"), ("south-2", "south"), ("isle-1", "isle")];

/// Where each service is at home, where it goes when that region is lost, and what isolates the region: its power switch,
/// or a fence that stops this service only.
const SERVICES: [(&str, &str, Isolation); 4] = [
    ("east", "west", Isolation::Power),
    ("west", "north", Isolation::Fence),
    ("south", "east", Isolation::Power),
    ("isle", "north", Isolation::Fence),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Isolation {
    Power,
    Fence,
}

const MOVE_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) fn plans(world: &WorkloadContext) -> Vec<String> {
    let mut plans: Vec<_> =
        SERVICES.iter().map(|(home, _, isolation)| move_plan(world, home, *isolation)).collect();
    plans.extend([
        payment_plan(world, "near", &["east", "west", "north"]),
        payment_plan(world, "far", &["south", "isle", "west"]),
        alerts::plan(world),
    ]);
    plans
}

/// One side of a service is closed before the other one is opened.
fn move_plan(world: &WorkloadContext, home: &str, isolation: Isolation) -> String {
    let command = |what: &str, class: &str, busy_ms| {
        let more: &[&str] = if what.ends_with("off") { &["--subject", "${params.from}"] } else { &[] };
        world.command(what, class, busy_ms, more)
    };
    let (late, probe) = (|busy_ms| command("late", "P", busy_ms), command("probe", "P", 0));
    let (off, is_off, scope) = match isolation {
        Isolation::Power => (command("turn-off", "I", 0), command("is-off", "I", 0), "machines"),
        Isolation::Fence => (command("effect", "I", 0), command("probe", "I", 0), "run"),
    };
    let steps = [
        format!(
            "{{name: drain, region: \"${{params.from}}\", modes: [graceful], idempotent: false, command: {}, \
             probe: {{command: {probe}, timeout: 5s}}}}",
            late(600)
        ),
        format!(
            "{{name: stop, needs: [drain], region: \"${{params.from}}\", modes: [graceful], elsewhere: false, \
             idempotent: true, command: {}}}",
            command("effect", "I", 100)
        ),
        format!(
            "{{name: isolate, region: \"${{params.to}}\", isolates: {{region: \"${{params.from}}\", scope: {scope}}}, \
             modes: [ungraceful], idempotent: true, \
             timeout: 4s, command: {off}, probe: {{command: {is_off}, timeout: 2s}}}}"
        ),
        format!(
            "{{name: promote, needs: [stop, isolate], region: \"${{params.to}}\", idempotent: false, command: {}, \
             probe: {{command: {probe}, timeout: 5s}}}}",
            late(300)
        ),
    ];
    let spec = format!(
        "  params: {{from: {{type: region}}, to: {{type: region}}}}\n  rules: [params.from != params.to]\n  \
         locks: [service-{home}]\n  onFailure: continue\n  regionLoss: {{after: 2s, agree: 2}}\n"
    );
    plan(&format!("teams-move-{home}"), &spec, &steps)
}

/// A step in each region that must not be repeated, without a probe and with one.
fn payment_plan(world: &WorkloadContext, name: &str, regions: &[&str]) -> String {
    let (charge, book) = (world.command("effect", "N", 900, &[]), world.command("late", "P", 900, &[]));
    let probe = world.command("probe", "P", 0, &[]);
    let steps = regions.iter().flat_map(|region| {
        let step = |what: &str, more: &str| {
            format!("{{name: {what}-{region}, needs: [], region: {region}, idempotent: false, {more}}}")
        };
        [
            step("charge", &format!("command: {charge}")),
            step("book", &format!("command: {book}, probe: {{command: {probe}, timeout: 5s}}")),
        ]
    });
    plan(&format!("teams-pay-{name}"), "  onFailure: continue\n", &steps.collect::<Vec<_>>())
}

pub(crate) fn triggers() -> Vec<String> {
    let lost = SERVICES.iter().map(|(home, refuge, _)| {
        trigger(
            &format!("teams-{home}-lost"),
            &format!("{{region: {home}, silent: 2s, agree: 2}}"),
            &format!("{{plan: teams-move-{home}, params: {{from: {home}, to: {refuge}}}, start: run}}"),
            "{after: 1s, perDay: 1000}",
        )
    });
    lost.chain([alerts::trigger()]).collect()
}

pub(crate) async fn client(session: Session) {
    match session.number {
        0 => session.run_plans(&["teams-pay-near", "teams-pay-far"]).await,
        1 => move_services(session).await,
        _ => alerts::send(session).await,
    }
}

/// A person moves services away and back, without regard to the triggers.
async fn move_services(mut session: Session) {
    while !session.is_over() {
        let (home, refuge, _) = SERVICES[session.random.usize(..SERVICES.len())];
        let (from, to) = if session.random.bool() { (home, refuge) } else { (refuge, home) };
        let params = [("from", from), ("to", to)].map(|(name, region)| (name.to_owned(), region.to_owned()));
        let start = Start { params: params.into(), ..graceful_start(&format!("teams-move-{home}")) };
        let origin = session.origin();
        if let Some(run) = session.start(&start, &origin).await {
            session.follow(&run).await;
        }
        tokio::time::sleep(MOVE_INTERVAL).await;
        answer_questions(&mut session).await;
    }
}

/// Declines a trigger's question, and resolves the switches and fences that are in doubt, so that no lock is held at
/// the next loss.
async fn answer_questions(session: &mut Session) {
    let Ok(runs) = last::runs(&session.client()).await else { return };
    let open = runs.iter().filter(|run| !run.has_ended());
    let mut runs: Vec<Run> = open.filter_map(|run| Run::of(run).ok()).collect();
    for run in runs.iter().filter(|run| run.status == "paused" && run.operator.starts_with("trigger ")) {
        session.decide(&run.run, &Decision::Cancel { undo: false }, "cancel").await;
    }
    runs.iter_mut().for_each(|run| run.steps.retain(|step| step.step == "isolate"));
    session.resolve_doubts(&runs).await;
}
