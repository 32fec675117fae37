//! Tests of an attempt's directory, including those of older releases.

use std::fs::{self, File};
use std::io::Write as _;

use baton_storage::codec;
use rustix::fs::{FlockOperation, flock};

use super::{AttemptDir, REMOVED_FIRST, SupervisorIdentity};
use crate::attempt::{Action, Assignment, Call, Key, Outcome, Report};
use crate::lease::Deadline;
use crate::ledger::AttemptFiles;

/// The record in version 1: [`supervisor`] 42, with a cgroup.
const IDENTITY_1: &[u8] = b"\xa5\x01\x00\x0b\x00\x00\x00\xac\xd9\xcb\x4a\x02b1T\xfb\xdf\x03\x01\x02/c";

fn key() -> Key {
    Key { run: "r".into(), step: "s".into(), attempt: 2, token: 300 }
}

/// The directory of an attempt, in a new temporary one.
fn named(token: u64) -> (tempfile::TempDir, AttemptDir) {
    let temporary = tempfile::tempdir().unwrap();
    let folder = AttemptDir::at(&temporary.path().join(token.to_string()));
    folder.create().unwrap();
    (temporary, folder)
}

fn succeeded() -> Report {
    Report::bare(key(), Outcome::Succeeded, "")
}

fn assignment(action: Action) -> Assignment {
    let environment = [("K".to_owned(), "v".to_owned())].into();
    Assignment { key: key(), probe: false, idempotent: true, action, environment, timeout_ms: 1000 }
}

fn native() -> Call {
    Call::Native { kind: "http".into(), asked: "{}".into() }
}

fn secretive() -> Call {
    Call::Process { argv: vec!["a".into()], secrets: [("K".to_owned(), "env:V".to_owned())].into() }
}

/// A supervisor's record for an attempt.
fn supervisor(pid: i32, token: u64) -> SupervisorIdentity {
    SupervisorIdentity { boot: "b1".into(), pid, start_time: 991, cgroup: None, token: Some(token) }
}

/// A newer agent may read an older supervisor's records, so these bytes must stay readable.
#[test]
fn golden_bytes() {
    let until = vec!["b".into()];
    let records = [
        codec::encode(&assignment(Action::Command(vec!["a".into()]))),
        codec::encode(&assignment(Action::Noop)),
        codec::encode(&assignment(Action::Wait { until, interval_ms: 5 })),
        codec::encode(&assignment(Action::Call(native()))),
        codec::encode(&assignment(Action::Until { question: secretive(), interval_ms: 5, stable_ms: 6 })),
        codec::encode(&Report::bare(key(), Outcome::NotStarted, "late")),
        codec::encode(&SupervisorIdentity { cgroup: Some("/c".into()), ..supervisor(42, 300) }),
        codec::encode(&Deadline { boot: "b1".into(), until_ns: 70_000 }),
    ];
    let hex = |bytes: &Vec<u8>| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let played: Vec<String> = records.iter().map(hex).collect();
    assert_eq!(played.join("\n") + "\n", include_str!("golden.txt"));
}

#[test]
fn the_lock_shows_whether_a_supervisor_is_alive() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = AttemptDir::at(temporary.path());
    assert_eq!(folder.inspect().unwrap(), AttemptFiles::default());
    let lock = folder.try_lock().unwrap().unwrap();
    assert!(folder.inspect().unwrap().locked);
    assert!(folder.try_lock().unwrap().is_none());
    drop(lock);
    assert!(!folder.inspect().unwrap().locked);
}

#[test]
fn a_damaged_exit_record_is_ignored() {
    let (_temporary, folder) = named(300);
    folder.write_exit(&succeeded()).unwrap();
    assert!(folder.exit().is_some());
    let path = folder.exit_path();
    let mut bytes = fs::read(&path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&path, bytes).unwrap();
    assert!(folder.exit().is_none());
}

#[test]
fn the_identity_and_the_exit_record_are_read_back() {
    let (_temporary, folder) = named(300);
    let identity = supervisor(42, 300);
    folder.mark_executing(&identity).unwrap();
    assert_eq!((folder.identity(), folder.exit()), (Some(identity.clone()), None));
    assert!(folder.inspect_unlocked().executing);
    let report = |reason: &str| Report::bare(key(), Outcome::Succeeded, reason);
    folder.write_exit(&report("")).unwrap();
    folder.sync_exit().unwrap();
    assert_eq!((folder.identity(), folder.exit()), (Some(identity), Some(report(""))));
    folder.replace_exit(&report("written anew")).unwrap();
    assert_eq!(folder.exit(), Some(report("written anew")));
    folder.remove().unwrap();
    folder.sync_exit().unwrap();
}

/// Released agents reuse the directory of an ended attempt, and write each record over the older one.
#[test]
fn a_reused_directory_shows_only_the_records_of_its_own_attempt() {
    let (temporary, first) = named(300);
    let next = AttemptDir::at(&temporary.path().join("301"));
    let report = |token, reason: &str| Report::bare(Key { token, ..key() }, Outcome::Succeeded, reason);
    let write_over = |name: &str, record: Vec<u8>| {
        File::options().write(true).open(next.path.join(name)).unwrap().write_all(&record).unwrap();
    };
    drop(first.assign(&assignment(Action::Wait { until: vec!["long".into()], interval_ms: 5 })).unwrap());
    first.mark_executing(&supervisor(420_000, 300)).unwrap();
    first.write_exit(&report(300, "a long reason")).unwrap();
    fs::rename(&first.path, &next.path).unwrap();
    let lock = next.assign(&assignment(Action::Noop)).unwrap();
    assert_eq!(next.inspect().unwrap(), AttemptFiles { locked: true, ..AttemptFiles::default() });
    assert_eq!((next.assignment().unwrap().action, next.identity()), (Action::Noop, None));
    drop(lock);
    write_over("executing", codec::encode(&supervisor(7, 301)));
    assert_eq!(next.identity(), Some(supervisor(7, 301)));
    assert_eq!(next.inspect().unwrap(), AttemptFiles { executing: true, ..AttemptFiles::default() });
    write_over("exit", codec::encode(&report(301, "")));
    assert_eq!(next.exit(), Some(report(301, "")));
}

#[test]
fn a_half_removed_directory_never_shows_an_action_without_its_assignment() {
    for gone in 0..=REMOVED_FIRST.len() {
        let (_temporary, folder) = named(300);
        drop(folder.assign(&assignment(Action::Noop)).unwrap());
        folder.mark_executing(&supervisor(42, 300)).unwrap();
        folder.write_exit(&succeeded()).unwrap();
        [folder.output(), folder.outputs(), folder.path.join("log")]
            .iter()
            .for_each(|file| fs::write(file, "").unwrap());
        REMOVED_FIRST[..gone].iter().for_each(|name| fs::remove_file(folder.path.join(name)).unwrap());
        let acted = folder.inspect_unlocked().executing;
        assert!(!acted || folder.assignment().is_ok(), "{gone} of its files are gone");
    }
}

/// After a power cut, a reused directory may still have an earlier attempt's exit record.
#[test]
fn the_exit_record_of_another_attempt_is_ignored() {
    let (_temporary, folder) = named(301);
    folder.write_exit(&succeeded()).unwrap();
    assert_eq!(folder.exit(), None);
}

/// Supervisors of an older version keep running under a newer agent.
#[test]
fn the_directory_of_an_older_version_is_understood() {
    let (_temporary, folder) = named(300);
    let lock = File::create(folder.path.join("lock")).unwrap();
    flock(&lock, FlockOperation::NonBlockingLockExclusive).unwrap();
    fs::write(folder.path.join("assignment"), codec::encode(&assignment(Action::Noop))).unwrap();
    fs::write(folder.path.join("executing"), b"").unwrap();
    fs::write(folder.path.join("identity"), IDENTITY_1).unwrap();
    assert_eq!(folder.inspect().unwrap(), AttemptFiles { locked: true, executing: true, exit: None });
    let identity = SupervisorIdentity { cgroup: Some("/c".into()), token: None, ..supervisor(42, 300) };
    assert_eq!(folder.identity(), Some(identity));
    let report = succeeded();
    fs::write(folder.path.join("executing"), codec::encode(&report)).unwrap();
    assert_eq!(folder.exit(), Some(report));
    drop(lock);
    folder.remove().unwrap();
    assert!(!folder.path.exists());
}

/// An older supervisor wrote the end into `executing` and renamed that file to `exit`.
#[test]
fn a_renamed_marker_is_understood() {
    let (_temporary, folder) = named(300);
    fs::write(folder.executing_path(), IDENTITY_1).unwrap();
    assert_eq!(folder.inspect().unwrap(), AttemptFiles { executing: true, ..AttemptFiles::default() });
    let report = succeeded();
    fs::write(folder.executing_path(), [IDENTITY_1, &codec::encode(&report)].concat()).unwrap();
    fs::rename(folder.executing_path(), folder.exit_path()).unwrap();
    assert_eq!(
        folder.inspect().unwrap(),
        AttemptFiles { locked: false, executing: true, exit: Some(report) }
    );
    assert_eq!(folder.identity().unwrap().pid, 42);
}

/// An unreadable mark counts as a mark. Otherwise an action that may have happened would be repeated.
#[test]
fn a_damaged_mark_counts_as_executing() {
    let (_temporary, folder) = named(301);
    let old = codec::encode(&SupervisorIdentity { cgroup: Some("/c".into()), ..supervisor(42, 300) });
    fs::write(folder.executing_path(), &old).unwrap();
    assert_eq!((folder.inspect().unwrap(), folder.identity()), (AttemptFiles::default(), None));
    let new = codec::encode(&supervisor(43, 301));
    for written in 1..=new.len() {
        let torn = [&new[..written], &old[written..]].concat();
        fs::write(folder.executing_path(), &torn).unwrap();
        assert_eq!(folder.inspect_unlocked().executing, torn != old, "{written} bytes of it");
    }
    fs::write(folder.executing_path(), b"").unwrap();
    assert!(folder.inspect_unlocked().executing);
    // A file that cannot be read, as when no descriptors are left.
    fs::remove_file(folder.executing_path()).unwrap();
    fs::create_dir(folder.executing_path()).unwrap();
    assert!(folder.inspect_unlocked().executing);
}
