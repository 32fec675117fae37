//! The contract of the templates that are not idempotent: whatever goes wrong, the step has exactly one effect, fails with the
//! target's reason, or ends in doubt. Each target is a script in `contract/`; `contract/target.sh` says what it provides.
//! No row may succeed if its target is missing, or before the target shows the effect. `effects.rs` has these two
//! columns for the idempotent templates.

use std::fs;
use std::process::Command;

use baton_api::{Outcome, Report};
use baton_plan::plan::Action;
use baton_plan::{builtin, reserved};

use super::{Step, parse_params};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, find_processes, find_supervisors, kill, wait_until};
use crate::offline::rerun_offline;
use crate::targets::server::free_port;
use End::{Done, Fails, Impossible, InDoubt};
use Fault::*;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    KilledBefore,
    /// The operation has finished when the probe asks.
    KilledAfter,
    KilledPending,
    FailsLate,
    /// The step is killed, and the target gets into a third state.
    KilledElsewhere,
    /// The step lives to see that third state.
    EndsElsewhere,
    /// The target has accepted the request, and does not show it yet.
    KilledHidden,
    AnswerLost,
    RequestLost,
    Refused,
    /// The step lives, and the target shows the effect only some time after it has accepted the request.
    ComesLate,
}

/// The faults that every row has, in the order of its columns.
const COLUMNS: [Fault; 5] = [KilledBefore, KilledAfter, KilledPending, FailsLate, KilledElsewhere];

#[derive(Debug, Clone, Copy, PartialEq)]
enum End<'a> {
    Done,
    InDoubt,
    /// With this in its reason or its stderr.
    Fails(&'a str),
    /// The target has no such state.
    Impossible,
}

const FULL: End = Fails("the zone is full");
const CLOUD: &[(Fault, End)] =
    &[(KilledHidden, InDoubt), (AnswerLost, Done), (RequestLost, InDoubt), (Refused, Fails("busy"))];

/// Makes a test of each row: the template, its target with arguments, the ends for [`COLUMNS`], and further faults.
macro_rules! contract {
    ($($(#[$attribute:meta])* $test:ident: $template:literal, $target:literal, $ends:expr, $more:expr;)*) => {
        pub(super) const TEMPLATES: &[&str] = &[$($template),*];
        $(#[tokio::test(flavor = "multi_thread")]
        $(#[$attribute])*
        async fn $test() {
            check($template, $target, $ends, $more).await;
        })*
    };
}

contract! {
    // AWS shows the old zone of an instance for minutes, so that zone proves no failure.
    rds_instance: "aws-rds-failover", "rds instance", [InDoubt, Done, InDoubt, InDoubt, InDoubt], CLOUD;
    rds_cluster: "aws-rds-failover", "rds cluster", [InDoubt, Done, InDoubt, FULL, InDoubt],
        &[CLOUD, &[(EndsElsewhere, Fails("at north"))]].concat();
    rds_global_failover: "aws-rds-failover", "rds global-failover", [InDoubt, Done, InDoubt, FULL, InDoubt], CLOUD;
    rds_global_switchover: "aws-rds-failover", "rds global-switchover", [InDoubt, Done, InDoubt, FULL, InDoubt], CLOUD;
    rds_replica: "aws-rds-promote", "rds replica", [InDoubt, Done, InDoubt, FULL, Impossible], CLOUD;
    azure_item: "azure-site-recovery-failover", "azure item", [InDoubt, Done, InDoubt, FULL, Impossible], CLOUD;
    azure_plan: "azure-site-recovery-plan-failover", "azure plan", [InDoubt, Done, InDoubt, FULL, InDoubt],
        &[CLOUD, &[(EndsElsewhere, Fails("not all machines"))]].concat();
    azure_test: "azure-site-recovery-test-failover", "azure test", [InDoubt, Done, InDoubt, FULL, Impossible], CLOUD;
    google_zone: "google-sql-failover", "google zone", [InDoubt, Done, InDoubt, FULL, InDoubt], CLOUD;
    google_promote: "google-sql-promote", "google promote", [InDoubt, Done, InDoubt, FULL, Impossible], CLOUD;
    google_failover: "google-sql-promote", "google failover", [InDoubt, Done, InDoubt, FULL, Impossible], CLOUD;
    google_switchover: "google-sql-promote", "google switchover", [InDoubt, Done, InDoubt, FULL, Impossible], CLOUD;
    // Name servers apply a change whole, before they answer.
    route53: "route53-change", "route53", [Done, Done, Done, Impossible, InDoubt],
        &[(AnswerLost, Done), (RequestLost, Done), (Refused, Fails("busy"))];
    dns_address: "dns-shift", "knot A", [Done, Done, Impossible, Impossible, InDoubt], &[];
    dns_weight: "dns-weight", "knot SRV", [Done, Done, Impossible, Impossible, InDoubt], &[];
    // Patroni never gives a promotion up.
    #[ignore = "has real servers, so `scripts/servers` runs it"]
    patroni: "patroni-promote", "patroni", [Done, Done, InDoubt, Impossible, InDoubt], &[(Refused, Fails("HTTP 401"))];
    // The server dies, and keeps the request.
    #[ignore = "has real servers, so `scripts/servers` runs it"]
    postgres: "postgres-promote", "promotion", [Done, Done, InDoubt, InDoubt, Impossible], &[];
    // A backup that has failed leaves nothing, so the next attempt makes one.
    #[ignore = "has real servers, so `scripts/servers` runs it"]
    pgbackrest: "pgbackrest-backup", "pgbackrest", [Done, Done, Done, Done, InDoubt], &[];
    #[ignore = "has real servers, so `scripts/servers` runs it"]
    rewind: "postgres-rewind", "rewind", [InDoubt, InDoubt, InDoubt, Fails("Permission denied"), Impossible], &[];
    #[ignore = "has real servers, so `scripts/servers` runs it"]
    redis: "redis-failover", "redis", [Done, Done, InDoubt, Fails("has aborted"), InDoubt],
        &[(EndsElsewhere, Fails("the master, and not")), (AnswerLost, Done)];
    terraform: "terraform-apply", "terraform", [InDoubt, InDoubt, InDoubt, FULL, Impossible], &[];
}

#[test]
fn every_template_that_is_not_idempotent_has_a_row() {
    for name in builtin().names() {
        let work = builtin().find(&name, None).unwrap().1.work;
        if work.is_fault() {
            // A fault sends no request. Without these two, nothing can repeat it.
            assert!(work.probe.is_none() && work.retry.attempts == 1, "{name}");
        } else if matches!(work.action, Action::Command(_)) {
            assert_eq!(TEMPLATES.contains(&name.as_str()), !work.idempotent, "{name}");
        }
    }
}

async fn check(template: &str, script: &'static str, ends: [End<'_>; 5], more: &[(Fault, End<'_>)]) {
    // The other clients of clouds are stubs here.
    if script == "terraform" && rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(target) = Target::start(script) else { return };
    let step = target.arrange(&bench, template, ComesLate);
    let absent = check_missing_target(&bench, template, &target).await;
    if absent.template.ready.0.is_some() {
        assert_ne!(absent.ready().await.outcome(), Outcome::Succeeded);
    }
    step.run().await.assert_success();
    target.call("shows_effect");
    let cases = more.iter().copied().chain(COLUMNS.into_iter().zip(ends));
    for (fault, expected) in cases.filter(|(_, end)| *end != Impossible) {
        println!("{fault:?}");
        let step = target.arrange(&bench, template, fault);
        if fault == KilledBefore && target.has("is-real") && step.template.ready.0.is_some() {
            step.ready().await.assert_success();
        }
        let first = run_until_killed(&bench, &step, &target).await;
        assert!(target.has("struck"), "the request was never reached: {first:?}");
        if matches!(fault, KilledAfter | KilledElsewhere) {
            target.call("finish");
        }
        // A plan can allow only one attempt, and then a failure is not probed.
        assert!(expected != InDoubt || first.outcome() == Outcome::Unknown, "{first:?}");
        let (outcome, last) = settle(&step, first).await;
        target.call("finish");
        let effects: usize = target.call("effects").trim().parse().unwrap();
        let holds = match (expected, outcome) {
            (Done, Outcome::Succeeded) => effects == 1,
            (InDoubt, Outcome::Unknown) => effects <= 1,
            (Fails(why), Outcome::Failed) => {
                effects <= 1 && (last.reason.contains(why) || last.stderr.contains(why))
            }
            _ => false,
        };
        assert!(holds, "{fault:?}: {outcome:?} with {effects} effects, not {expected:?}: {last:?}");
        if (fault, expected) == (AnswerLost, Done) {
            // A person repeats the step.
            assert_eq!(settle(&step, step.run().await).await.0, Outcome::Succeeded);
            assert_eq!(target.call("effects").trim(), "1");
        }
    }
}

/// Returns the step whose target is missing.
pub(super) async fn check_missing_target(bench: &Bench, template: &str, target: &Target) -> Step {
    let step = target.step(bench, template, &target.call("absent"));
    let report = step.run().await;
    assert_ne!(report.outcome(), Outcome::Succeeded, "{report:?}");
    if step.template.work.probe.is_some() {
        assert_ne!(step.probe().await.outcome(), Outcome::Succeeded);
    }
    step
}

/// Runs the first attempt, and kills all of its processes if the target asks for that.
async fn run_until_killed(bench: &Bench, step: &Step, target: &Target) -> Report {
    let mut attempt = std::pin::pin!(step.run());
    tokio::select! {
        report = &mut attempt => return report,
        () = wait_until("the moment to kill", || target.has("kill")) => {}
    }
    let processes = find_processes(&bench.data_dir());
    // The supervisor dies first, or it could report that a child has failed.
    find_supervisors(&bench.data_dir()).into_iter().chain(processes.clone()).for_each(kill);
    bench.wait_for_exit(&processes).await;
    attempt.await
}

/// Probes and repeats a step by the engine's rules. Returns how it ends, and the report of its last attempt.
async fn settle(step: &Step, mut report: Report) -> (Outcome, Report) {
    let work = &step.template.work;
    let mut failures = 0;
    for _ in 0..10 {
        let has_failed = report.outcome() == Outcome::Failed;
        failures += u32::from(has_failed);
        let is_final = failures >= work.retry.attempts || report.outputs.contains_key(reserved::FAILURE);
        if report.outcome() == Outcome::Succeeded || has_failed && is_final {
            return (report.outcome(), report);
        }
        if !report.exit_code.is_some_and(|code| work.no_effect.contains(&code)) {
            if work.probe.is_none() {
                return (report.outcome(), report);
            }
            let answer = step.probe().await.outcome();
            if answer != Outcome::Failed {
                return (answer, report);
            }
        }
        report = step.run().await;
    }
    panic!("the step is repeated without end: {report:?}")
}

/// A target in a folder of its own. It is stopped when dropped.
pub(super) struct Target(tempfile::TempDir);

impl Target {
    /// `None` where a program is missing.
    pub(super) fn start(script: &str) -> Option<Target> {
        let target = Target(tempfile::tempdir().unwrap());
        let (name, kind) = script.split_once(' ').unwrap_or((script, ""));
        let ports: String = (1..=6).map(|number| format!(" port{number}={}", free_port())).collect();
        let folder = target.0.path();
        // The user `postgres` may be unable to read the checkout.
        for file in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/agent/catalogue/contract"))
            .unwrap()
            .flatten()
        {
            fs::write(folder.join(file.file_name()), fs::read(file.path()).unwrap()).unwrap();
        }
        fs::write(folder.join("kubernetes.py"), include_str!("../targets/kubernetes.py")).unwrap();
        let entry =
            format!("T={} kind={kind}{ports}\n. $T/target.sh\n. $T/{name}.sh\n\"$@\"\n", folder.display());
        fs::write(folder.join("call"), entry).unwrap();
        let missing = target.call("missing");
        if !missing.is_empty() {
            crate::skip::skip(&format!("{} is not installed", missing.trim()));
            return None;
        }
        target.call("open");
        Some(target)
    }

    fn arrange(&self, bench: &Bench, template: &str, fault: Fault) -> Step {
        self.call(&format!("arrange {fault:?}"));
        self.step(bench, template, "")
    }

    /// A step with the target's parameters, of which `changes` replaces some.
    pub(super) fn step(&self, bench: &Bench, template: &str, changes: &str) -> Step {
        let search = format!("{}/bin:{}", self.0.path().display(), std::env::var("PATH").unwrap());
        bench
            .step(template, &parse_params(&(self.call("params") + changes), '\n'))
            .with_variable("PATH", &search)
    }

    fn has(&self, file: &str) -> bool {
        self.0.path().join(file).exists()
    }

    pub(super) fn call(&self, function: &str) -> String {
        let ended =
            Command::new("sh").arg(self.0.path().join("call")).args(function.split(' ')).output().unwrap();
        let log = || fs::read_to_string(self.0.path().join("log")).unwrap_or_default();
        assert!(ended.status.success() || std::thread::panicking(), "{function}: {ended:?}\n{}", log());
        String::from_utf8(ended.stdout).unwrap()
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        self.call("stop");
    }
}
