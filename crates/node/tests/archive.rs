//! Runs that have ended are kept on disk: every member has them, gives them back when a command names them, and a member
//! that was away gets them with the snapshot.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;

use crate::support::{ALL, Site};
use baton_engine::command::{Decision, Mode, Request};
use baton_engine::run::Status;
use baton_engine::{Command, Reply};

const PLAN: &str = "apiVersion: baton/v1
kind: Plan
metadata:
  name: p
spec:
  steps:
    - name: one
      region: nowhere
      idempotent: true
      noop: {}
";

fn request(id: String) -> Request {
    Request { id, operator: "ana".into(), roles: Vec::new() }
}

fn register() -> Command {
    register_version("register", "one")
}

/// Registers the plan with another name for its step.
fn register_version(id: &str, step: &str) -> Command {
    let source = PLAN.replace("one", step);
    let plan = Box::new(baton_plan::check(&source).unwrap().plan);
    Command::RegisterPlan { request: request(id.into()), plan, source }
}

/// Nothing can do the step, so a run that is canceled has ended.
fn start_and_cancel(number: u32) -> Vec<Command> {
    let start = Command::StartRun {
        request: request(format!("start {number}")),
        plan: "p".into(),
        version: None,
        params: BTreeMap::new(),
        mode: Mode::Graceful,
        drill: false,
        queue: false,
        salt: Default::default(),
        not_before_wall_ms: Default::default(),
        disturbances: Default::default(),
    };
    vec![start, decide(number, Decision::Cancel { undo: false })]
}

fn decide(number: u32, decision: Decision) -> Command {
    let request = request(format!("{decision:?} {number}"));
    let (run, reason) = (format!("p-{number}"), "a test".into());
    Command::Decide { request, run, decision, reason, question: Default::default() }
}

fn accepted(replies: &[Reply]) {
    assert!(replies.iter().all(Result::is_ok), "{replies:?}");
}

/// Whether a member's state holds the run, and how the run stands there.
fn seen(site: &Site, member: u64, run: &str) -> (bool, Status) {
    let machine = site.cluster(member).machine();
    let in_memory = machine.read(|state| state.runs.contains_key(run));
    (in_memory, machine.read_run(run, |_, run| run.status).unwrap().expect("it is known"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_that_has_ended_is_on_disk_and_comes_back_when_it_is_named() {
    let mut site = Site::formed().await;
    accepted(&site.write([vec![register()], start_and_cancel(1), start_and_cancel(2)].concat()).await.1[1..]);
    accepted(&site.write_to(ALL, vec![decide(1, Decision::Undo)]).await[1..]);
    for member in 1..=3 {
        assert_eq!(seen(&site, member, "p-1"), (false, Status::Undone));
        assert_eq!(seen(&site, member, "p-2"), (false, Status::Canceled));
        assert!(site.cluster(member).machine().read_run("p-3", |_, _| ()).unwrap().is_none());
    }
    site.stop_all().await;
    site.start_all().await;
    accepted(&site.write_to(ALL, vec![decide(2, Decision::Undo)]).await[1..]);
    for member in 1..=3 {
        assert_eq!(seen(&site, member, "p-1"), (false, Status::Undone));
        assert_eq!(seen(&site, member, "p-2"), (false, Status::Undone));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_was_away_gets_the_runs_that_ended_meanwhile() {
    let mut site = Site::with_snapshots_after(100).await;
    let (index, _) = site.write([vec![register()], start_and_cancel(1)].concat()).await;
    let (_, [behind, _]) = site.roles().await;
    site.applied(behind, index).await;
    site.stop(behind).await;
    for number in 2..=300 {
        accepted(&site.write(start_and_cancel(number)).await.1[1..]);
    }
    site.start_all().await;
    site.write_to(&[behind], start_and_cancel(301)).await;
    for number in [1, 2, 150, 300, 301] {
        assert_eq!(seen(&site, behind, &format!("p-{number}")), (false, Status::Canceled));
    }

    // And it starts from them.
    site.stop(behind).await;
    site.start_all().await;
    accepted(&site.write_to(&[behind], vec![decide(150, Decision::Undo)]).await[1..]);
    assert_eq!(seen(&site, behind, "p-150"), (false, Status::Undone));
    assert_eq!(seen(&site, behind, "p-300"), (false, Status::Canceled));
}

/// Overwrites some bytes of a member's archive.
fn damage(site: &Site, member: u64, file: &str, at: u64) {
    let file = File::options().write(true).open(site.data(member).join("archive").join(file)).unwrap();
    file.write_all_at(&[0xA5; 8], at).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_run_is_repaired_from_another_member() {
    let mut site = Site::formed().await;
    let (index, _) = site.write([vec![register()], start_and_cancel(1), start_and_cancel(2)].concat()).await;
    let leader = site.leader().await;
    let damaged = leader % 3 + 1;
    site.applied(damaged, index).await;
    damage(&site, damaged, "records", 40);
    assert_eq!(seen(&site, damaged, "p-1"), (false, Status::Canceled));
    for other in (1..=3).filter(|id| *id != damaged) {
        site.stop(other).await;
    }
    assert_eq!(seen(&site, damaged, "p-1"), (false, Status::Canceled));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_whose_archive_is_damaged_starts_once_another_has_given_it_the_rest() {
    let mut site = Site::with_snapshots_after(100).await;
    site.write(vec![register()]).await;
    for number in 1..=300 {
        accepted(&site.write(start_and_cancel(number)).await.1[1..]);
    }
    let damaged = site.leader().await % 3 + 1;
    site.stop(damaged).await;
    damage(&site, damaged, "index", 2000);
    site.start_all().await;
    accepted(&site.write_to(&[damaged], vec![decide(150, Decision::Undo)]).await[1..]);
    assert_eq!(seen(&site, damaged, "p-150"), (false, Status::Undone));
    assert_eq!(seen(&site, damaged, "p-1"), (false, Status::Canceled));
}

const DAY_MS: u64 = 24 * 3_600_000;

/// Whether each member has given the room of the first run back.
fn is_freed(site: &Site) -> bool {
    (1..=3).all(|member| {
        let archive = File::open(site.data(member).join("archive/records")).unwrap();
        let mut start = [0; 256];
        archive.read_exact_at(&mut start, 0).unwrap();
        // A member that fetched the deleted run from another one has no hole in its place.
        !start.windows(4).any(|bytes| bytes == b"\x03p-1")
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_runs_and_the_plan_versions_that_only_they_have_used_are_deleted_everywhere() {
    let mut site = Site::with_snapshots_after(50).await;
    let keep = Command::SetRetention {
        request: request("keep".into()),
        keep_ms: Some(30 * DAY_MS),
        reason: String::new(),
    };
    let raise = (2..=3).map(|to| Command::RaiseVersion { to }).collect();
    accepted(&site.write([raise, vec![register(), keep], start_and_cancel(1)].concat()).await.1[1..]);
    site.write(vec![register_version("second", "two")]).await;

    site.time_ms = 32 * DAY_MS;
    let away = site.leader().await % 3 + 1;
    site.stop(away).await;
    let mut number = 2;
    // Room is freed after a snapshot.
    while number < 200 {
        accepted(&site.write(start_and_cancel(number)).await.1[1..]);
        number += 1;
    }
    site.start_all().await;
    let replies =
        site.write_to(ALL, vec![register_version("third", "three"), decide(1, Decision::Undo)]).await;
    assert!(replies[1].is_ok() && replies[2].is_err(), "{replies:?}");
    for member in 1..=3 {
        let machine = site.cluster(member).machine();
        assert!(machine.read_run("p-1", |_, _| ()).unwrap().is_none());
        assert_eq!(seen(&site, member, "p-150"), (false, Status::Canceled));
        let deleted: Vec<_> = machine
            .read(|state| state.plans["p"].versions.iter().map(|version| version.is_deleted()).collect());
        assert_eq!(deleted, [true, false, false], "runs of the second version are kept");
    }
    while !is_freed(&site) {
        assert!(number < 2000, "the first run is still on a disk after many snapshots");
        accepted(&site.write(start_and_cancel(number)).await.1[1..]);
        number += 1;
    }
    site.stop_all().await;
    site.start_all().await;
    site.write_to(ALL, start_and_cancel(number)).await;
    for member in 1..=3 {
        assert!(site.cluster(member).machine().read_run("p-1", |_, _| ()).unwrap().is_none());
        assert_eq!(seen(&site, member, "p-2"), (false, Status::Canceled));
    }
}
