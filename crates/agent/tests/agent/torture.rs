//! Many steps, and kills at random moments. The steps record what they did in a file.

use std::collections::BTreeMap;
use std::fs;

use baton_api::{Assignment, Outcome};
use fastrand::Rng;

use crate::assert_report::AssertReport;
use crate::bench::{Bench, find_supervisors, kill, wait_until};

const STEPS: u64 = 40;
const SEED: u64 = 7;

/// Sends all unreported assignments, as a leader does when an agent connects.
fn assign_open(bench: &Bench, steps: &BTreeMap<u64, Assignment>) {
    let open = steps.iter().filter(|(token, _)| bench.leader.find_report(**token).is_none());
    open.for_each(|(_, assignment)| bench.leader.assign(assignment.clone()));
}

fn steps(bench: &Bench) -> BTreeMap<u64, Assignment> {
    let text = "echo $BATON_TOKEN >> $D/effects; sleep 0.02; echo $BATON_TOKEN >> $D/ends";
    (1..=STEPS).map(|token| (token, bench.script(token, text))).collect()
}

/// Waits for a random number of messages from the agent, so that the next kill comes at a random point.
async fn wait_for_progress(bench: &Bench, random: &mut Rng) {
    let heard = || bench.leader.script(|script| script.begun.len() + script.reports.len());
    let goal = heard() + random.usize(1..5);
    let over = || (1..=STEPS).all(|token| bench.leader.find_report(token).is_some());
    wait_until("something is said", || heard() >= goal || over()).await;
}

/// P1, and rule 6: when only agents die, every step happens once and every outcome is known.
#[tokio::test(flavor = "multi_thread")]
async fn agents_killed_at_random_repeat_nothing_and_lose_nothing() {
    let mut bench = Bench::start().await;
    let mut random = Rng::with_seed(SEED);
    let steps = steps(&bench);
    for _ in 0..11 {
        assign_open(&bench, &steps);
        wait_for_progress(&bench, &mut random).await;
        bench.restart_agent().await;
    }
    assign_open(&bench, &steps);
    for token in 1..=STEPS {
        let mut report = bench.leader.report(token).await;
        let mut grants = 0;
        // Provably never started: the leader may grant it anew, and does.
        while report.outcome() == Outcome::NotStarted {
            assert_eq!(bench.count("effects", token), 0, "token {token} had started");
            grants += 1;
            let again = token + grants * 1000;
            let mut step = bench.script(again, "echo $BATON_TOKEN >> $D/effects");
            step.environment.insert("BATON_TOKEN".into(), token.to_string());
            bench.leader.assign(step);
            report = bench.leader.report(again).await;
        }
        report.assert_success();
    }
    let wrong: Vec<u64> = (1..=STEPS).filter(|token| bench.count("effects", *token) > 1).collect();
    assert!(wrong.is_empty(), "happened more than once: {wrong:?}");
}

/// A05 and A06 in bulk: with supervisors dying as well, an outcome may be unknown, but no report
/// says what is not true.
#[tokio::test(flavor = "multi_thread")]
async fn reports_are_true_when_supervisors_are_killed_too() {
    let mut bench = Bench::start().await;
    let mut random = Rng::with_seed(SEED);
    let steps = steps(&bench);
    for _ in 0..11 {
        assign_open(&bench, &steps);
        wait_for_progress(&bench, &mut random).await;
        let with_agent = random.bool();
        if with_agent {
            bench.kill_agent();
        }
        let supervisors = find_supervisors(&bench.data_dir());
        let victims = supervisors.iter().filter(|_| random.bool());
        victims.for_each(|pid| kill(*pid));
        if !with_agent {
            bench.kill_agent();
        }
        bench.start_agent_and_wait().await;
    }
    assign_open(&bench, &steps);
    let mut seen = BTreeMap::new();
    for token in 1..=STEPS {
        let outcome = bench.leader.report(token).await.outcome();
        let (begun, ended) = (bench.count("effects", token), bench.count("ends", token));
        match outcome {
            Outcome::Succeeded => assert_eq!((begun, ended), (1, 1), "token {token}"),
            Outcome::NotStarted => assert_eq!((begun, ended), (0, 0), "token {token}"),
            Outcome::Unknown => assert!(begun <= 1 && ended <= begun, "token {token}"),
            other => panic!("token {token}: {other:?}"),
        }
        *seen.entry(format!("{outcome:?}")).or_insert(0) += 1;
    }
    println!("{seen:?}");
    assert!(seen.contains_key("Succeeded"));
    assert!(fs::exists(bench.path("effects")).unwrap());
}
