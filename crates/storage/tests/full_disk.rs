//! A disk that fills up: writes fail with a sentence, nothing acknowledged is lost, and the log
//! opens again on the full disk with the room that was kept aside.

#[path = "../../skip.rs"]
mod skip;
mod support;

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use baton_storage::ballast;
use baton_storage::log::{Log, LogDisk};
use support::{append_sized, indexes};

const FOLDER: &str = "BATON_TEST_FOLDER";

/// Runs on a small disk of its own, started by the test below.
#[test]
#[ignore = "the half of the other test that needs a small disk"]
fn on_a_small_disk() {
    let Ok(folder) = std::env::var(FOLDER) else {
        return;
    };
    let folder = Path::new(&folder);
    let acknowledged = fill(folder);
    assert!(acknowledged > 10, "only {acknowledged} entries fitted");
    // Something else takes what the log's own ballast has not kept.
    let rest = vec![0; 64 << 20];
    let _ = std::fs::write(folder.join("rest"), rest);

    let (log, found) = Log::open(&folder.join("data"), 1, Arc::new(|_| ())).unwrap();
    assert!(indexes(&found).len() as u64 >= acknowledged, "{acknowledged} were acknowledged");
    assert!(log.free_bytes().unwrap() < ballast::LOW_BYTES);
    drop(log);

    std::fs::remove_file(folder.join("rest")).unwrap();
    let (log, found) = Log::open(&folder.join("data"), 1, Arc::new(|_| ())).unwrap();
    let next = indexes(&found).len() as u64;
    support::append(&log, 1, next..next + 1);
}

/// Appends until the disk is full, and returns how many entries were acknowledged.
fn fill(folder: &Path) -> u64 {
    let failed = Arc::new(AtomicBool::new(false));
    let on_failure = Arc::clone(&failed);
    let hook = Arc::new(move |_: &std::io::Error| on_failure.store(true, Ordering::SeqCst));
    let (log, _) = Log::open(&folder.join("data"), 1, hook).unwrap();
    let acknowledged = (0..).take_while(|index| append_sized(&log, *index, 60_000).is_ok()).count();
    assert!(failed.load(Ordering::SeqCst), "the failure was not reported");
    acknowledged as u64
}

#[test]
fn a_full_disk_loses_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let exe = std::env::current_exe().unwrap();
    // A file system in memory that only this command and its children see.
    let script = format!(
        "mount -t tmpfs -o size=40m none '{0}' && exec '{1}' --exact on_a_small_disk --ignored --nocapture",
        folder.path().display(),
        exe.display()
    );
    let run = Command::new("unshare")
        .args(["--user", "--map-root-user", "--mount", "sh", "-c", &script])
        .env(FOLDER, folder.path())
        .output();
    let Ok(run) = run else { return crate::skip::skip("there is no `unshare` to make a small disk with") };
    let output = String::from_utf8_lossy(&run.stderr) + String::from_utf8_lossy(&run.stdout);
    if output.contains("unshare:") || output.contains("mount:") {
        return crate::skip::skip(&format!("this system lets nobody make a small disk ({})", output.trim()));
    }
    assert!(run.status.success(), "{output}");
}
