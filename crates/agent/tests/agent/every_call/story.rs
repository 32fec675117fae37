//! The steps that an agent finds, gets and runs while one of its calls fails.

use baton_api::{Assignment, Outcome, Report};

use crate::bench::{Bench, eventually, key, until};

/// Steps that an earlier agent began, steps for the agent with the fault, and steps that follow when those have ended.
const FOUND: [u64; 3] = [1, 2, 3];
const GIVEN: [u64; 4] = [11, 12, 13, 14];
const LATER: [u64; 4] = [21, 22, 23, 24];

/// What a step does, by its token's last digit.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Kind {
    Ends,
    EndsWhenLet,
    Fails,
    IsStopped,
}

fn kind(token: u64) -> Kind {
    [Kind::Ends, Kind::EndsWhenLet, Kind::Fails, Kind::IsStopped][(token % 10) as usize - 1]
}

fn step(bench: &Bench, token: u64) -> Assignment {
    let (between, end) = match kind(token) {
        Kind::Ends => ("", ""),
        Kind::EndsWhenLet => ("until [ -e $D/go ]; do sleep 0.01; done;", ""),
        Kind::Fails => ("", "; exit 5"),
        Kind::IsStopped => ("until [ -e $D/never ]; do sleep 0.01; done;", ""),
    };
    let text = format!("echo $BATON_TOKEN >> $D/begun; {between} echo $BATON_TOKEN >> $D/ended{end}");
    bench.script(token, &text)
}

fn assign(bench: &Bench, tokens: &[u64]) {
    let open = tokens.iter().filter(|token| bench.leader.reported(**token).is_none());
    open.for_each(|token| bench.leader.assign(step(bench, *token)));
}

fn stop(bench: &Bench, tokens: &[u64]) {
    let stopped = tokens.iter().filter(|token| kind(**token) == Kind::IsStopped);
    stopped.for_each(|token| bench.leader.stop(key(*token), "nobody needs it"));
}

/// A data directory with two ended attempts and a running one, and without an agent.
pub(super) async fn left_alone() -> Bench {
    let mut bench = Bench::start().await;
    bench.leader.script(|script| script.acknowledges = false);
    assign(&bench, &FOUND);
    bench.leader.report(1).await;
    bench.leader.report(3).await;
    until("the slow one has begun", || bench.count("begun", 2) > 0).await;
    bench.kill_agent();
    bench.leader.script(|script| {
        script.reports.clear();
        script.acknowledges = true;
    });
    bench
}

/// Runs all steps, until they have ended or the agent dies. `look` is called continuously.
pub(super) async fn goes_on(bench: &mut Bench, mut look: impl FnMut()) {
    assign(bench, &FOUND);
    for wave in [GIVEN, LATER] {
        assign(bench, &wave);
        let is_reported = |bench: &Bench, token: u64| bench.leader.reported(token).is_some();
        let is_quick = |bench: &Bench, token: u64| match kind(token) {
            Kind::EndsWhenLet => true,
            Kind::IsStopped if bench.count("begun", token) > 0 => true,
            _ => is_reported(bench, token),
        };
        let quick = |bench: &Bench| wave.iter().all(|token| is_quick(bench, *token));
        unless_it_dies(bench, &mut look, "the quick ones end", quick).await;
        stop(bench, &wave);
        bench.write("go", "");
        let all = |bench: &Bench| wave.iter().chain(&FOUND).all(|token| is_reported(bench, *token));
        unless_it_dies(bench, &mut look, "all are over", all).await;
    }
}

async fn unless_it_dies(
    bench: &mut Bench,
    look: &mut impl FnMut(),
    what: &str,
    is_so: impl Fn(&Bench) -> bool,
) {
    let holds = || {
        look();
        (bench.agent_has_died() || is_so(bench)).then_some(())
    };
    eventually(what, holds).await;
}

/// Checks the report of each step. `known` means that only agents were killed, so every outcome is known.
pub(super) async fn is_true_in_the_end(bench: &Bench, known: bool, context: &str) {
    for wave in [&FOUND[..], &GIVEN, &LATER] {
        assign(bench, wave);
        stop(bench, wave);
        for token in wave {
            let report = bench.leader.report(*token).await;
            let happened = (bench.count("begun", *token), bench.count("ended", *token));
            assert!(
                is_true(&report, kind(*token), happened, known),
                "{context}, token {token}: begun and ended {happened:?}, {report:?}"
            );
        }
        until("nothing is left of them", || wave.iter().all(|token| !bench.attempt(*token).exists())).await;
    }
}

/// Whether the report agrees with what the step did.
fn is_true(report: &Report, kind: Kind, (begun, ended): (usize, usize), known: bool) -> bool {
    match (report.outcome(), kind) {
        (Outcome::NotStarted, _) => (begun, ended) == (0, 0),
        (Outcome::Succeeded, Kind::Ends | Kind::EndsWhenLet) => (begun, ended) == (1, 1),
        (Outcome::Failed, Kind::Fails) if report.exit_code == Some(5) => (begun, ended) == (1, 1),
        // The stop can reach the shell after it was started and before its first command.
        (Outcome::Unknown, Kind::IsStopped) if known && begun == 0 => {
            ended == 0 && report.reason.starts_with("stopped: nobody needs it")
        }
        (Outcome::Unknown, Kind::IsStopped) if known => (begun, ended) == (1, 0),
        (Outcome::Unknown | Outcome::Failed, _) => !known && begun <= 1 && ended <= begun,
        _ => false,
    }
}
