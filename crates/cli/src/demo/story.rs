//! Starts the run, and kills the leader during the step that must never happen twice.

use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use baton_client::view::{
    ClusterStatus, EventKind, Member, RunStatus, RunView, ServiceState, StepStatus, StepView,
};
use baton_client::{Client, Origin, Start, WatchEvent};

use rustix::process::Signal;

use crate::demo::progress::Progress;
use crate::demo::stage::Stage;
use crate::local::Cluster;

/// The service that the default plan moves.
const SERVICE: &str = include_str!("../../../../cluster/local/shop.yaml");
/// Time limit for the run.
const RUN_TIMEOUT: Duration = Duration::from_secs(50);
/// Time limit for the killed coordinator to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(15);
const ELECTION_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// More events than the run has.
const MAX_EVENTS: u32 = 500;

/// The results that the proof needs.
pub(crate) struct DemoResult {
    /// The run after its end.
    pub(crate) run: RunView,
    /// The step during which the leader was killed.
    pub(crate) interrupted_step: String,
    /// Milliseconds from the kill until the new leader's first entry.
    pub(crate) takeover_ms: u128,
}

/// When and during which step the leader was killed.
struct Kill {
    leader: u64,
    step: String,
    /// The wall time, as timelines record it.
    at_ms: i64,
    /// A busy machine can have caused takeovers before the kill.
    earlier_takeovers: u32,
}

/// Starts the run, kills the leader while a step that is not idempotent is running, and follows the run to its end.
pub(crate) async fn play(
    cluster: &mut Cluster,
    stage: &Stage,
    plan: &str,
    progress: &Progress,
) -> Result<DemoResult> {
    let client = cluster.client().clone();
    print_cluster(&client, progress).await?;
    let origin = || Origin::new("demo");
    client.register_automation("service", SERVICE, &origin()).await?;
    print_service(&client, progress).await?;
    progress.title("The region with the shop is lost: the failover runs");
    let registered = client.register_plan(plan, &origin()).await?;
    let start = Start { plan: registered.plan, params: stage.params()?, ..Start::default() };
    let run = client.start_run(&start, &origin()).await?.run;
    progress.event(&format!("run {run} is started; a quorum has it on disk"));
    let takes_long = |step: &StepView| step.estimate_ms >= Some(1000);
    let result = interrupt(cluster, &client, &run, takes_long, progress).await?;
    print_service(&client, progress).await?;
    Ok(result)
}

/// Follows a run to its end. The leader dies in the first chosen step that must not be repeated, and returns afterwards.
pub(crate) async fn interrupt(
    cluster: &mut Cluster,
    client: &Client,
    run: &str,
    is_chosen: fn(&StepView) -> bool,
    progress: &Progress,
) -> Result<DemoResult> {
    let (run, kill, takeover_ms) = follow(cluster, client, run, is_chosen, progress).await?;
    let kill =
        kill.context("no step that is not idempotent ran long enough for the leader to be killed in it")?;
    let takeover_ms = takeover_ms.context("the run has ended without a takeover after the kill")?;
    restart_coordinator(cluster, client, kill.leader, progress).await?;
    Ok(DemoResult { run, interrupted_step: kill.step, takeover_ms })
}

/// A busy machine can cause further elections.
async fn await_leader(client: &Client) -> Result<(Member, ClusterStatus)> {
    let began = Instant::now();
    loop {
        let status = client.cluster_status().await?;
        if let Some(leader) = status.leading_member().cloned() {
            return Ok((leader, status));
        }
        anyhow::ensure!(began.elapsed() < ELECTION_TIMEOUT, "nobody leads");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn print_cluster(client: &Client, progress: &Progress) -> Result<()> {
    let (leader, status) = await_leader(client).await?;
    progress.event(&format!("coordinator {} in {} leads, in term {}", leader.id, leader.region, status.term));
    for agent in &status.agents {
        progress.note(&format!("agent {} serves {} with {} slots", agent.name, agent.region, agent.slots));
    }
    Ok(())
}

async fn print_service(client: &Client, progress: &Progress) -> Result<()> {
    let service = client.get_service("shop", false).await?.service;
    let regions = service.regions_in(ServiceState::Active).join(", ");
    progress.event(&format!("the log says that the service {} is active in {regions}", service.name));
    Ok(())
}

async fn follow(
    cluster: &mut Cluster,
    client: &Client,
    run: &str,
    is_chosen: fn(&StepView) -> bool,
    progress: &Progress,
) -> Result<(RunView, Option<Kill>, Option<u128>)> {
    let mut watch = client.watch(run);
    let mut known = BTreeMap::new();
    let (mut kill, mut takeover_ms, mut last) = (None::<Kill>, None::<u128>, None::<Arc<RunView>>);
    let deadline = Instant::now() + RUN_TIMEOUT;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let news = tokio::time::timeout(left, watch.next()).await;
        let news =
            news.with_context(|| format!("the run did not end within {} s", RUN_TIMEOUT.as_secs()))??;
        let view = match news {
            None => break,
            Some(WatchEvent::Lost(_)) => continue,
            Some(WatchEvent::Changed(view)) => view,
        };
        if let Some(kill) =
            kill.as_ref().filter(|kill| takeover_ms.is_none() && view.takeovers > kill.earlier_takeovers)
        {
            let ms = measure_takeover(client, run, kill).await?;
            print_takeover(client, kill, ms, progress).await?;
            takeover_ms = Some(ms);
        }
        print_changes(&view, &mut known, progress);
        if kill.is_none()
            && let Some(step) = view.steps.iter().find(|step| is_kill_target(step) && is_chosen(step))
        {
            kill = Some(kill_leader(cluster, client, view.takeovers, step, progress).await?);
        }
        if last.insert(view).needs_operator {
            break;
        }
    }
    let last = Arc::unwrap_or_clone(last.context("the run was never seen")?);
    if last.status() != RunStatus::Succeeded {
        bail!("the run is {}: {}", last.status, last.reason.as_deref().unwrap_or("no reason given"));
    }
    progress.good(&format!("run {} succeeded after {} ms", last.run, last.elapsed_ms));
    Ok((last, kill, takeover_ms))
}

/// Whether to kill the leader during this step: it has begun, and must not be repeated.
fn is_kill_target(step: &StepView) -> bool {
    let begun = step.last_attempt().is_some_and(|attempt| attempt.begun && attempt.outcome.is_none());
    !step.idempotent && step.status() == StepStatus::Running && begun
}

async fn kill_leader(
    cluster: &mut Cluster,
    client: &Client,
    earlier_takeovers: u32,
    step: &StepView,
    progress: &Progress,
) -> Result<Kill> {
    let leader = await_leader(client).await?.0.id;
    let process = cluster.server(leader).with_context(|| format!("there is no coordinator {leader}"))?;
    let pid = process.pid();
    let at_ms = jiff::Timestamp::now().as_millisecond();
    process.signal(Signal::KILL);
    let step = step.step.clone();
    progress.bad(&format!("kill -9 {pid}: coordinator {leader}, the leader, dies in the middle of `{step}`"));
    progress.note("the step keeps running: its process belongs to a supervisor, not to a coordinator");
    Ok(Kill { leader, step, at_ms, earlier_takeovers })
}

/// The time from the kill to the takeover in the run's timeline. A watch sees it later, because it has to connect again.
async fn measure_takeover(client: &Client, run: &str, kill: &Kill) -> Result<u128> {
    let events = client.get_events(run, 0, MAX_EVENTS, false).await?.events;
    let takeover =
        events.iter().rfind(|event| event.kind() == EventKind::RunTakenOver).and_then(|event| event.at);
    let at_ms = takeover.context("the timeline has no takeover")?.as_ms();
    Ok(u128::try_from(at_ms - kill.at_ms).unwrap_or(0).max(1))
}

async fn print_takeover(client: &Client, kill: &Kill, takeover_ms: u128, progress: &Progress) -> Result<()> {
    let (leader, status) = await_leader(client).await?;
    anyhow::ensure!(leader.id != kill.leader, "coordinator {} was killed and leads", kill.leader);
    progress.good(&format!(
        "coordinator {} in {} was elected in term {} and has taken the run over, {takeover_ms} ms after the kill",
        leader.id, leader.region, status.term
    ));
    progress.note("it has the same log, so it knows every attempt and repeats none");
    Ok(())
}

/// Prints each change since the last view once.
fn print_changes(view: &RunView, known: &mut BTreeMap<String, (String, usize)>, progress: &Progress) {
    for step in &view.steps {
        let now = (step.status.clone(), step.attempts.len());
        if known.get(&step.step) == Some(&now)
            || step.status() == StepStatus::Waiting
            || step.attempts.is_empty() && step.status() != StepStatus::Failed
        {
            continue;
        }
        let attempt = step.last_attempt();
        let agent = attempt.and_then(|attempt| attempt.agent.as_deref()).unwrap_or("nobody");
        let region = step.region.as_deref().unwrap_or("-");
        let path = if step.critical { "◆" } else { " " };
        let once = if step.idempotent { "" } else { "  (must not happen twice)" };
        let token = attempt.map_or(0, |attempt| attempt.token);
        let start = format!("{path} {:<18} {region:<6}", step.step);
        let took = attempt.map_or(0, |attempt| attempt.elapsed_ms);
        match step.status() {
            StepStatus::Running => progress.event(&format!("{start} {agent} begins, token {token}{once}")),
            StepStatus::Succeeded => progress.event(&format!("{start} {agent} is done after {took} ms")),
            _ => progress.bad(&format!(
                "{start} {} {}",
                step.status,
                step.reason.as_deref().unwrap_or_default()
            )),
        }
        known.insert(step.step.clone(), now);
    }
}

/// Restarts the killed coordinator, and waits until it has caught up.
async fn restart_coordinator(
    cluster: &mut Cluster,
    client: &Client,
    id: u64,
    progress: &Progress,
) -> Result<()> {
    let at = Instant::now();
    let process = cluster.server(id).with_context(|| format!("there is no coordinator {id}"))?;
    let was_killed = process.ended().is_some_and(|status| status.signal() == Some(9));
    anyhow::ensure!(was_killed, "coordinator {id} was not killed");
    process.restart()?;
    loop {
        let (leader, status) = await_leader(client).await?;
        let back = status.members.iter().find(|member| member.id == id);
        if back.is_some_and(|member| member.reachable && member.applied >= leader.applied) {
            let applied = leader.applied.unwrap_or_default();
            let ms = at.elapsed().as_millis();
            progress.event(&format!("coordinator {id} was restarted, and caught up with the others at entry {applied} after {ms} ms"));
            return Ok(());
        }
        if at.elapsed() > CATCH_UP_TIMEOUT {
            bail!("coordinator {id} did not catch up within {} s", CATCH_UP_TIMEOUT.as_secs());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
