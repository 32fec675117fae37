//! Each attempt has a supervisor of its own, and nothing of one attempt reaches another.

use std::fs;

use baton_api::Outcome;
use rustix::process::{Pid, Resource, Rlimit};

use crate::assert_report::AssertReport;
use crate::bench::{Bench, find_processes, find_supervisors, is_alive, kill, wait_until};

const SLOW: &str = "echo $PPID > $D/supervisor-$BATON_TOKEN; echo $BATON_TOKEN >> $D/effects;
                    until [ -e $D/go ]; do sleep 0.01; done; exit 5";

fn read_words(pid: i32, file: &str) -> Vec<String> {
    let text = fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap();
    text.split('\0').map(str::to_owned).collect()
}

/// The search for orphans, people and the fault suite all find supervisors in this way.
#[tokio::test(flavor = "multi_thread")]
async fn a_supervisor_shows_its_directory_and_its_token() {
    let bench = Bench::start().await;
    bench.leader.assign(bench.script(7, SLOW));
    let supervisor = bench.wait_for_pid("supervisor-7").await;
    assert_eq!(find_supervisors(&bench.data_dir()), [supervisor]);
    let directory = bench.attempt(7).canonicalize().unwrap().display().to_string();
    assert_eq!(read_words(supervisor, "cmdline")[..3], ["baton", "supervise", &directory]);
    assert!(read_words(supervisor, "environ").contains(&"BATON_TOKEN=7".to_owned()));
}

/// Ctrl-C in the agent's terminal must not reach the step, and the step must get every signal that is meant for it.
#[tokio::test(flavor = "multi_thread")]
async fn a_step_has_its_own_process_group_in_the_session_of_its_supervisor_and_default_signals() {
    let bench = Bench::start().await;
    let text = "set -- $(cat /proc/$$/stat); [ $5 = $$ ] && [ $6 = $PPID ]";
    assert_eq!(bench.execute(bench.script(7, text)).await.exit_code, Some(0));
    let argv = ["grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status"];
    let stdout = bench.execute(bench.command(8, &argv, &[])).await.stdout;
    let masks = stdout.lines().map(|line| u64::from_str_radix(&line[8..], 16).unwrap());
    let [blocked, ignored] = masks.collect::<Vec<_>>()[..] else { panic!("{stdout}") };
    assert_eq!((blocked, ignored & (1 << (libc::SIGPIPE - 1))), (0, 0), "{stdout}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_attempt_leaves_no_process_and_nothing_for_the_next_one() {
    let bench = Bench::start().await;
    for token in [7, 8, 1_000_000] {
        let text = "echo $BATON_TOKEN; echo key$BATON_TOKEN=value >> $BATON_OUTPUT; exit 3";
        let report = bench.execute(bench.script(token, text)).await;
        report.assert_failure(3);
        assert_eq!(report.stdout, format!("{token}\n"));
        assert_eq!(report.outputs.into_keys().collect::<Vec<_>>(), [format!("key{token}")]);
        wait_until("no process is left", || find_processes(&bench.data_dir()).is_empty()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_daemon_outlives_its_supervisor_and_later_attempts() {
    let bench = Bench::start().await;
    let text = "setsid sleep 1000 > /dev/null 2>&1 & echo $! > $D/daemon";
    bench.execute(bench.script(7, text)).await.assert_success();
    let daemon = bench.wait_for_pid("daemon").await;
    wait_until("its supervisor has exited", || find_supervisors(&bench.data_dir()).is_empty()).await;
    let text = "setsid sh -c 'echo $$ > $D/child; sleep 1000' & until [ -s $D/child ]; do sleep 0.01; done; kill -9 $$";
    bench.execute(bench.script(8, text)).await.assert_outcome(Outcome::Unknown);
    assert_eq!(bench.execute(bench.script(9, "exit 4")).await.exit_code, Some(4));
    assert!(is_alive(daemon));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_supervisor_affects_no_other_attempt() {
    let bench = Bench::start().await;
    bench.leader.assign(bench.script(7, SLOW));
    bench.leader.assign(bench.script(8, SLOW));
    bench.wait_for_pid("supervisor-7").await;
    kill(bench.wait_for_pid("supervisor-8").await);
    bench.leader.report(8).await.assert_outcome(Outcome::Unknown);
    assert_eq!(bench.execute(bench.script(9, "exit 4")).await.exit_code, Some(4));
    bench.write("go", "");
    assert_eq!(bench.leader.report(7).await.exit_code, Some(5));
    assert_eq!(bench.count("effects", 7), 1);
}

/// A03, while the agent lives.
#[tokio::test(flavor = "multi_thread")]
async fn an_attempt_whose_supervisor_is_killed_at_its_start_never_started() {
    let bench = Bench::start_with_paused_supervisors().await;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    kill(bench.wait_for_pid("holding").await);
    bench.leader.report(7).await.assert_outcome(Outcome::NotStarted);
    bench.write("breathe", "");
    assert_eq!(bench.execute(bench.script(8, "echo next >> $D/effects")).await.exit_code, Some(0));
    assert_eq!(bench.lines("effects"), ["next"]);
}

/// A08: without its journal, the agent cannot know which attempts are about to act.
#[tokio::test(flavor = "multi_thread")]
async fn an_agent_without_a_journal_ends_supervisors_that_have_not_acted_yet() {
    let mut bench = Bench::start_with_paused_supervisors().await;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    let supervisor = bench.wait_for_pid("holding").await;
    bench.kill_agent();
    bench.remove("data/journal");
    assert!(bench.start_agent_and_wait().await.swept);
    assert!(!is_alive(supervisor));
    assert!(bench.lines("effects").is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_that_lacks_descriptors_never_started() {
    let bench = Bench::start_with_paused_supervisors().await;
    let mut reasons = Vec::new();
    for (descriptors, token) in (4..24).zip(100..) {
        bench.leader.assign(bench.script(token, "echo $BATON_TOKEN >> $D/effects"));
        let supervisor = Pid::from_raw(bench.wait_for_pid("holding").await);
        let limit = Rlimit { current: Some(descriptors), maximum: Some(1024) };
        rustix::process::prlimit(supervisor, Resource::Nofile, limit).unwrap();
        bench.write("breathe", "");
        let report = bench.leader.report(token).await;
        let expected =
            if bench.count("effects", token) > 0 { Outcome::Succeeded } else { Outcome::NotStarted };
        assert_eq!(report.outcome(), expected, "{descriptors} descriptors: {}", report.reason);
        reasons.push(report.reason);
        bench.remove("holding");
        bench.remove("breathe");
    }
    assert!(reasons.iter().any(|reason| reason.contains("resources to start a process")), "{reasons:?}");
    assert!(reasons.contains(&String::new()), "{reasons:?}");
}

/// Released agents reuse the directory of an ended attempt, and keep some as `spare-TOKEN`. Returns an agent that was
/// killed with attempt 9 in such a directory, and the pid of that attempt's supervisor, which has not acted yet.
async fn kill_agent_with_reused_directory() -> (Bench, i32) {
    let mut bench = Bench::start_with_paused_supervisors().await;
    bench.leader.script(|script| script.acknowledges = false);
    bench.write("breathe", "");
    bench.execute(bench.script(7, "echo an exit record that is longer than the next one")).await;
    bench.remove("holding");
    bench.remove("breathe");
    bench.leader.assign(bench.script(9, "echo did >> $D/effects; exit 5"));
    let supervisor = bench.wait_for_pid("holding").await;
    bench.kill_agent();
    let spare = bench.data_dir().join("attempts/spare-7");
    fs::rename(bench.attempt(7), &spare).unwrap();
    for name in ["executing", "exit"] {
        fs::copy(spare.join(name), bench.attempt(9).join(name)).unwrap();
    }
    (bench, supervisor)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_records_in_a_reused_directory_do_not_count_for_the_new_attempt() {
    let (mut bench, supervisor) = kill_agent_with_reused_directory().await;
    kill(supervisor);
    bench.start_agent_and_wait().await;
    bench.leader.report(9).await.assert_outcome(Outcome::NotStarted);
    assert!(bench.lines("effects").is_empty());
    assert!(!bench.data_dir().join("attempts/spare-7").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_attempt_in_a_reused_directory_is_adopted() {
    let (mut bench, _) = kill_agent_with_reused_directory().await;
    // Without a lease the attempt would not begin, and the next agent gets its own a moment after it says hello.
    let lease = bench.data_dir().join("lease");
    fs::remove_file(&lease).unwrap();
    bench.start_agent_and_wait().await;
    wait_until("the next agent has a lease", || lease.exists()).await;
    bench.write("breathe", "");
    assert_eq!(bench.leader.report(9).await.exit_code, Some(5));
    assert_eq!(bench.lines("effects"), ["did"]);
}
