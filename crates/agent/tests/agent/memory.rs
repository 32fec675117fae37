//! What a journal proves in a cluster of version 2, and whose it is (matrix A02, A11, A12).

use std::fs;
use std::path::Path;

use baton_api::Outcome;

use crate::assert_report::AssertReport;
use crate::bench::{Bench, is_alive, wait_for};

/// A02: the agent asked to begin, got no answer, and died. Its journal proves that nothing was started.
#[tokio::test(flavor = "multi_thread")]
async fn an_agent_that_only_asked_to_begin_begins_after_a_restart() {
    let mut bench = Bench::start_in("c1").await;
    bench.leader.script(|script| script.ignores_begins = true);
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    wait_for("it asks", || bench.leader.script(|script| script.begun.first().cloned())).await;
    let written = || {
        let journal = fs::read(bench.data_dir().join("journal")).ok()?;
        journal.windows(6).any(|bytes| bytes == b"step-7").then_some(())
    };
    wait_for("that it asked is written down", written).await;
    bench.kill_agent();
    bench.leader.script(|script| script.ignores_begins = false);
    assert_eq!(bench.start_agent_and_wait().await.held.len(), 1);
    bench.leader.report(7).await.assert_success();
    assert_eq!(bench.lines("effects"), ["did"]);
}

/// A11: the whole folder is as it was before the attempt, which still runs.
#[tokio::test(flavor = "multi_thread")]
async fn an_agent_whose_folder_was_put_back_does_not_begin_again() {
    let mut bench = Bench::start_in("c1").await;
    bench.kill_agent();
    let copy = bench.path("copy");
    copy_folder(&bench.data_dir(), &copy);
    bench.start_agent_and_wait().await;
    let text = "echo $$ > $D/pid; echo did >> $D/effects; until [ -e $D/go ]; do sleep 0.01; done";
    bench.leader.assign(bench.script(7, text));
    let pid = bench.wait_for_pid("pid").await;
    bench.kill_agent();
    fs::remove_dir_all(bench.data_dir()).unwrap();
    copy_folder(&copy, &bench.data_dir());
    bench.start_agent_and_wait().await;
    let report = bench.leader.report(7).await;
    report.assert_outcome(Outcome::Unknown);
    assert_eq!(report.reason, "its agent came back with an older journal");
    assert!(!is_alive(pid));
    assert_eq!(bench.lines("effects"), ["did"]);
}

/// A12: the agent names its journal's cluster, and takes no steps from a leader that cannot belong to it.
#[tokio::test(flavor = "multi_thread")]
async fn a_journal_of_one_cluster_is_not_shown_to_an_older_one() {
    let mut bench = Bench::start_in("c1").await;
    bench.execute(bench.script(7, "true")).await;
    bench.kill_agent();
    bench.leader.script(|script| script.cluster = String::new());
    let hello = bench.start_agent_and_wait().await;
    assert_eq!((hello.cluster.as_str(), hello.agent.as_str()), ("c1", "a1"));
    bench.leader.assign(bench.script(8, "echo did >> $D/effects"));
    // It greets again, and takes nothing.
    bench.leader.hello(4).await;
    assert!(bench.leader.find_report(8).is_none() && bench.lines("effects").is_empty());
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().flatten() {
        let target = to.join(entry.file_name());
        match entry.file_type().unwrap().is_dir() {
            true => copy_folder(&entry.path(), &target),
            false => drop(fs::copy(entry.path(), target).unwrap()),
        }
    }
}
