//! The workload that an agent runs while a fault is injected, and the checks of its reports.

use baton_api::{Assignment, Outcome, Report};

use crate::bench::{Bench, key, wait_for, wait_until};

/// Steps that an earlier agent began, steps for the agent with the fault, and steps that follow when those have ended.
const INHERITED: [u64; 3] = [1, 2, 3];
const FIRST_WAVE: [u64; 4] = [11, 12, 13, 14];
const SECOND_WAVE: [u64; 4] = [21, 22, 23, 24];

/// What a step does, by its token's last digit.
#[derive(Debug, Clone, Copy, PartialEq)]
enum StepKind {
    Succeeds,
    SucceedsWhenReleased,
    Fails,
    IsStopped,
}

fn kind(token: u64) -> StepKind {
    [StepKind::Succeeds, StepKind::SucceedsWhenReleased, StepKind::Fails, StepKind::IsStopped]
        [(token % 10) as usize - 1]
}

fn step(bench: &Bench, token: u64) -> Assignment {
    let (between, end) = match kind(token) {
        StepKind::Succeeds => ("", ""),
        StepKind::SucceedsWhenReleased => ("until [ -e $D/go ]; do sleep 0.1; done;", ""),
        StepKind::Fails => ("", "; exit 5"),
        StepKind::IsStopped => ("until [ -e $D/never ]; do sleep 5; done;", ""),
    };
    let text = format!("echo $BATON_TOKEN >> $D/begun; {between} echo $BATON_TOKEN >> $D/ended{end}");
    bench.script(token, &text)
}

fn assign(bench: &Bench, tokens: &[u64]) {
    let open = tokens.iter().filter(|token| bench.leader.find_report(**token).is_none());
    open.for_each(|token| bench.leader.assign(step(bench, *token)));
}

fn stop(bench: &Bench, tokens: &[u64]) {
    let stopped = tokens.iter().filter(|token| kind(**token) == StepKind::IsStopped);
    stopped.for_each(|token| bench.leader.stop(key(*token), "nobody needs it"));
}

/// Prepares a data directory with two ended attempts and a running one, and kills the agent.
pub(super) async fn prepare_orphaned_attempts() -> Bench {
    let mut bench = Bench::start().await;
    bench.leader.script(|script| script.acknowledges = false);
    assign(&bench, &INHERITED);
    bench.leader.report(1).await;
    bench.leader.report(3).await;
    wait_until("the slow one has begun", || bench.count("begun", 2) > 0).await;
    bench.kill_agent();
    bench.leader.script(|script| {
        script.reports.clear();
        script.acknowledges = true;
    });
    bench
}

/// Runs all steps, until they have ended or the agent dies. `on_poll` is called continuously.
pub(super) async fn run_steps(bench: &mut Bench, mut on_poll: impl FnMut()) {
    assign(bench, &INHERITED);
    for wave in [FIRST_WAVE, SECOND_WAVE] {
        assign(bench, &wave);
        let is_reported = |bench: &Bench, token: u64| bench.leader.find_report(token).is_some();
        let is_quick = |bench: &Bench, token: u64| match kind(token) {
            StepKind::SucceedsWhenReleased => true,
            StepKind::IsStopped if bench.count("begun", token) > 0 => true,
            _ => is_reported(bench, token),
        };
        let quick = |bench: &Bench| wave.iter().all(|token| is_quick(bench, *token));
        wait_unless_agent_dies(bench, &mut on_poll, "the quick ones end", quick).await;
        stop(bench, &wave);
        bench.write("go", "");
        let all = |bench: &Bench| wave.iter().chain(&INHERITED).all(|token| is_reported(bench, *token));
        wait_unless_agent_dies(bench, &mut on_poll, "all are over", all).await;
    }
}

async fn wait_unless_agent_dies(
    bench: &mut Bench,
    on_poll: &mut impl FnMut(),
    what: &str,
    condition: impl Fn(&Bench) -> bool,
) {
    let holds = || {
        on_poll();
        (bench.has_agent_exited() || condition(bench)).then_some(())
    };
    wait_for(what, holds).await;
}

/// Checks the report of each step. `known` means that only agents were killed, so every outcome is known.
pub(super) async fn assert_final_reports(bench: &Bench, known: bool, context: &str) {
    for wave in [&INHERITED[..], &FIRST_WAVE, &SECOND_WAVE] {
        assign(bench, wave);
        stop(bench, wave);
        for token in wave {
            let report = bench.leader.report(*token).await;
            let happened = (bench.count("begun", *token), bench.count("ended", *token));
            assert!(
                is_accurate(&report, kind(*token), happened, known),
                "{context}, token {token}: begun and ended {happened:?}, {report:?}"
            );
        }
        wait_until("nothing is left of them", || wave.iter().all(|token| !bench.attempt(*token).exists()))
            .await;
    }
}

/// Whether the report agrees with what the step did.
fn is_accurate(report: &Report, kind: StepKind, (begun, ended): (usize, usize), known: bool) -> bool {
    match (report.outcome(), kind) {
        (Outcome::NotStarted, _) => (begun, ended) == (0, 0),
        (Outcome::Succeeded, StepKind::Succeeds | StepKind::SucceedsWhenReleased) => (begun, ended) == (1, 1),
        (Outcome::Failed, StepKind::Fails) if report.exit_code == Some(5) => (begun, ended) == (1, 1),
        // The stop can reach the shell after it was started and before its first command.
        (Outcome::Unknown, StepKind::IsStopped) if known && begun == 0 => {
            ended == 0 && report.reason.starts_with("stopped: nobody needs it")
        }
        (Outcome::Unknown, StepKind::IsStopped) if known => (begun, ended) == (1, 0),
        (Outcome::Unknown | Outcome::Failed, _) => !known && begun <= 1 && ended <= begun,
        _ => false,
    }
}
