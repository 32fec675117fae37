//! Agents, supervisors and journals that die (matrix A01 to A10).

use std::fs;
use std::io::Read;

use baton_api::{Assignment, Outcome};

use crate::assert_report::AssertReport;
use crate::bench::{Bench, find_processes, is_alive, kill, wait_until};

const SLOW: &str = "echo $$ > $D/pid; echo did >> $D/effects;
                    until [ -e $D/go ]; do sleep 0.01; done; exit 5";

fn supervisor_of(pid: i32) -> i32 {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let fields = stat.rsplit_once(") ").unwrap().1;
    fields.split(' ').nth(1).unwrap().parse().unwrap()
}

/// Starts attempt 7, with a child in a session of its own. Returns the pids of the step and of that child.
async fn start_with_child(bench: &Bench) -> (i32, i32) {
    bench.leader.assign(bench.script(7, &format!("setsid sleep 1000 & echo $! > $D/child; {SLOW}")));
    (bench.wait_for_pid("pid").await, bench.wait_for_pid("child").await)
}

/// Runs attempt 7, and lets it end after its agent was killed.
async fn end_without_agent() -> Bench {
    let mut bench = Bench::start().await;
    bench.leader.assign(bench.script(7, SLOW));
    let supervisor = supervisor_of(bench.wait_for_pid("pid").await);
    bench.kill_agent();
    bench.write("go", "");
    bench.wait_for_exit(&[supervisor]).await;
    bench
}

/// A04: the step runs on, and its true exit status is reported by the next agent.
#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_agent_adopts_its_running_step() {
    let mut bench = Bench::start().await;
    bench.leader.assign(bench.script(7, SLOW));
    let pid = bench.wait_for_pid("pid").await;
    bench.kill_agent();
    let (first, second) = (bench.leader.hello(1).await, bench.start_agent_and_wait().await);
    assert_eq!(first.incarnation, second.incarnation);
    assert_eq!(second.held.len(), 1);
    assert!(is_alive(pid));
    // The new leader sends what it believes to be under way.
    bench.leader.assign(bench.script(7, SLOW));
    bench.write("go", "");
    bench.leader.report(7).await.assert_failure(5);
    assert_eq!(bench.lines("effects"), ["did"]);
}

/// A06, A07: it ended while no agent was there.
#[tokio::test(flavor = "multi_thread")]
async fn an_end_that_no_agent_saw_is_reported_later() {
    let mut bench = end_without_agent().await;
    bench.start_agent_and_wait().await;
    bench.leader.report(7).await.assert_failure(5);
    assert_eq!(bench.lines("effects"), ["did"]);
}

/// A05: nobody can know how far it came, and nothing of it is left.
#[tokio::test(flavor = "multi_thread")]
async fn a_killed_supervisor_leaves_an_unknown_outcome_and_nothing_running() {
    let bench = Bench::start().await;
    let (pid, child) = start_with_child(&bench).await;
    kill(supervisor_of(pid));
    bench.leader.report(7).await.assert_outcome(Outcome::Unknown);
    assert!(!is_alive(pid) && !is_alive(child));
}

/// A05 as well: both die at once, and the next agent finds out.
#[tokio::test(flavor = "multi_thread")]
async fn agent_and_supervisor_killed_together() {
    let mut bench = Bench::start().await;
    let (pid, child) = start_with_child(&bench).await;
    let supervisor = supervisor_of(pid);
    bench.kill_agent();
    kill(supervisor);
    bench.start_agent_and_wait().await;
    bench.leader.report(7).await.assert_outcome(Outcome::Unknown);
    assert!(!is_alive(pid) && !is_alive(child));
}

/// A08: an agent that lost its journal is a new incarnation, and ends what the old one left.
#[tokio::test(flavor = "multi_thread")]
async fn a_lost_journal_means_a_new_incarnation_and_a_swept_host() {
    let mut bench = Bench::start().await;
    let (pid, child) = start_with_child(&bench).await;
    let supervisor = supervisor_of(pid);
    bench.kill_agent();
    bench.remove("data/journal");
    let (first, second) = (bench.leader.hello(1).await, bench.start_agent_and_wait().await);
    assert_ne!(first.incarnation, second.incarnation);
    assert!(second.swept);
    assert!(!is_alive(pid) && !is_alive(child) && !is_alive(supervisor));
}

/// A08 again, with nothing left to go by but the processes themselves.
#[tokio::test(flavor = "multi_thread")]
async fn a_lost_data_folder_is_swept_as_well() {
    let mut bench = Bench::start().await;
    bench.leader.assign(bench.script(7, SLOW));
    let pid = bench.wait_for_pid("pid").await;
    bench.kill_agent();
    fs::remove_dir_all(bench.data_dir()).unwrap();
    // The leader sends the open assignment again, and it must not start new processes.
    bench.leader.script(|script| script.begins = false);
    assert!(bench.start_agent_and_wait().await.swept);
    assert!(!is_alive(pid));
    assert_eq!(find_processes(&bench.data_dir()), [0; 0]);
}

/// A journal that was cut back to before the attempt is as good as none.
#[tokio::test(flavor = "multi_thread")]
async fn a_journal_that_forgot_an_attempt_is_not_trusted() {
    let mut bench = Bench::start().await;
    let journal = bench.data_dir().join("journal");
    let young = fs::read(&journal).unwrap();
    bench.leader.assign(bench.script(7, SLOW));
    let pid = bench.wait_for_pid("pid").await;
    bench.kill_agent();
    fs::write(&journal, young).unwrap();
    let (first, second) = (bench.leader.hello(1).await, bench.start_agent_and_wait().await);
    assert_ne!(first.incarnation, second.incarnation);
    assert!(!is_alive(pid));
    assert!(bench.data_dir().join("journal.damaged-1").exists());
}

/// R7: an end that is on disk is reported even by an agent that lost its journal.
#[tokio::test(flavor = "multi_thread")]
async fn an_exit_record_outlives_the_journal() {
    let mut bench = end_without_agent().await;
    bench.remove("data/journal");
    bench.start_agent_and_wait().await;
    assert_eq!(bench.leader.report(7).await.exit_code, Some(5));
}

/// What a finished step left running on purpose is not part of any attempt any more.
#[tokio::test(flavor = "multi_thread")]
async fn a_sweep_spares_what_finished_steps_started() {
    let mut bench = Bench::start().await;
    let text = "setsid sleep 1000 > /dev/null 2>&1 & echo $! > $D/daemon";
    bench.execute(bench.script(6, text)).await;
    bench.leader.assign(bench.script(7, SLOW));
    let (pid, daemon) = (bench.wait_for_pid("pid").await, bench.wait_for_pid("daemon").await);
    bench.kill_agent();
    bench.remove("data/journal");
    bench.start_agent_and_wait().await;
    assert!(!is_alive(pid));
    assert!(is_alive(daemon));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_report_is_offered_until_it_is_acknowledged() {
    let mut bench = Bench::start().await;
    bench.leader.script(|script| script.acknowledges = false);
    bench.execute(bench.script(7, "exit 4")).await;
    bench.kill_agent();
    bench.leader.script(|script| {
        script.reports.clear();
        script.acknowledges = true;
    });
    bench.start_agent_and_wait().await;
    assert_eq!(bench.leader.report(7).await.exit_code, Some(4));
    wait_until("it is forgotten", || !bench.attempt(7).exists()).await;
    // That it was acknowledged is written at leisure; until it is, the report comes once more.
    for _ in 0..20 {
        if bench.restart_agent().await.held.is_empty() {
            return;
        }
    }
    panic!("it is held for ever");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_agent_on_the_same_directory_is_refused() {
    let bench = Bench::start().await;
    let mut second = bench.spawn_agent();
    assert!(!second.wait().unwrap().success());
    let mut text = String::new();
    second.stderr.take().unwrap().read_to_string(&mut text).unwrap();
    assert!(text.contains("another agent is using"), "{text}");
}

/// An agent that is told to end leaves its steps to the next one.
#[tokio::test(flavor = "multi_thread")]
async fn a_terminated_agent_leaves_its_step_running() {
    let mut bench = Bench::start().await;
    bench.leader.assign(Assignment { idempotent: true, ..bench.script(7, SLOW) });
    let pid = bench.wait_for_pid("pid").await;
    bench.terminate_agent();
    assert!(is_alive(pid));
    bench.start_agent_and_wait().await;
    bench.write("go", "");
    assert_eq!(bench.leader.report(7).await.exit_code, Some(5));
}
