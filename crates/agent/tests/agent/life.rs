//! The life of an attempt when nobody dies.

use std::collections::BTreeMap;

use baton_api::{Assignment, Outcome};

use crate::assert_report::AssertReport;
use crate::bench::{Bench, is_alive, noop, wait_until, write_with_mode};

#[tokio::test(flavor = "multi_thread")]
async fn a_step_runs_once_and_reports_its_exit_code_and_outputs() {
    let bench = Bench::start().await;
    let hello = bench.leader.hello(1).await;
    assert!(hello.swept && hello.held.is_empty() && hello.protocol == 1);
    let text = "echo did $BATON_TOKEN >> $D/effects; echo out; echo err >&2; echo lsn=0/30 > $BATON_OUTPUT";
    let report = bench.execute(bench.script(7, text)).await;
    report.assert_success();
    assert_eq!(report.exit_code, Some(0));
    assert_eq!((report.stdout, report.stderr), ("out\n".into(), "err\n".into()));
    let outputs = BTreeMap::from([("lsn".to_owned(), "0/30".to_owned())]);
    assert_eq!(report.outputs, outputs);
    assert_eq!(bench.lines("effects"), ["did 7"]);
    assert_eq!(bench.leader.begun_tokens(), [7]);
    // Acknowledged, so its folder goes.
    wait_until("the folder is removed", || !bench.attempt(7).exists()).await;
    // Sent once more, it is known for what it is.
    bench.leader.assign(bench.script(7, "echo again >> $D/effects"));
    bench.execute(noop(8)).await;
    assert_eq!(bench.lines("effects"), ["did 7"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_assignment_sent_twice_runs_once() {
    let bench = Bench::start().await;
    bench.leader.script(|script| script.acknowledges = false);
    let step = bench.script(7, "echo did >> $D/effects; until [ -e $D/go ]; do sleep 0.01; done");
    bench.leader.assign(step.clone());
    bench.wait_for_file("effects").await;
    bench.leader.assign(step.clone());
    bench.write("go", "");
    bench.leader.report(7).await;
    // Finished and not acknowledged: the same assignment brings the same report.
    let before = bench.leader.script(|script| script.reports.len());
    bench.leader.assign(step);
    wait_until("the report again", || bench.leader.script(|script| script.reports.len() > before)).await;
    assert_eq!(bench.lines("effects"), ["did"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_attempt_whose_begin_is_refused_never_starts() {
    let bench = Bench::start().await;
    bench.leader.script(|script| script.begins = false);
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    wait_until("Begin is asked", || bench.leader.script(|script| !script.begun.is_empty())).await;
    // Messages are taken in order: once the later step is done, the answer has been heard.
    bench.execute(Assignment { idempotent: true, ..bench.script(8, "true") }).await.assert_success();
    assert!(bench.leader.find_report(7).is_none());
    assert!(bench.lines("effects").is_empty());
    assert!(!bench.attempt(7).exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn exits_and_signals_have_their_outcomes() {
    let bench = Bench::start().await;
    let table = [
        (1, "exit 3", Outcome::Failed, Some(3), "exited with 3"),
        (2, "kill -9 $$", Outcome::Unknown, None, "killed by signal 9 (SIGKILL), which Baton did not send"),
        (3, "kill $$", Outcome::Unknown, None, "killed by signal 15 (SIGTERM), which Baton did not send"),
    ];
    for (token, text, outcome, code, reason) in table {
        let report = bench.execute(bench.script(token, text)).await;
        assert_eq!((report.outcome(), report.exit_code), (outcome, code), "{text}");
        assert_eq!(report.reason, reason);
    }
    let report = bench.execute(bench.command(4, &["/no/such/program"], &[])).await;
    report.assert_failure(127).assert_reason_has("/no/such/program");
}

/// As `execvp` has it: the path is the step's own, and what has no first line is a script of the shell's.
#[tokio::test(flavor = "multi_thread")]
async fn a_program_is_found_on_the_path_of_its_step() {
    let bench = Bench::start().await;
    let command = |token, program: &str, path: String| {
        let environment = BTreeMap::from([("PATH".to_owned(), path)]);
        Assignment { environment, ..bench.command(token, &[program, "word"], &[]) }
    };
    let tools = bench.path_text("tools");
    std::fs::create_dir(&tools).unwrap();
    for (name, mode) in [("a-tool", 0o755), ("no-tool", 0o644)] {
        write_with_mode(&bench.path("tools").join(name), "echo $1 $BATON_TOKEN", mode);
    }
    let report = bench.execute(command(7, "a-tool", format!("/nowhere:{tools}"))).await;
    assert_eq!((report.exit_code, report.stdout.as_str()), (Some(0), "word 7\n"));
    assert_eq!(bench.execute(command(8, "no-tool", tools.clone())).await.exit_code, Some(126));
    let in_its_way = bench.path("in-its-way");
    std::fs::create_dir_all(in_its_way.join("a-tool")).unwrap();
    let path = format!("{}:{tools}", in_its_way.display());
    assert_eq!(bench.execute(command(10, "a-tool", path)).await.stdout, "word 10\n");
    assert_eq!(bench.execute(command(9, "a-tool", "/nowhere".into())).await.exit_code, Some(127));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_probe_answers_by_its_exit_and_needs_no_begin() {
    let bench = Bench::start().await;
    let table = [(1, 0, Outcome::Succeeded), (2, 1, Outcome::Failed), (3, 2, Outcome::Unknown)];
    for (token, code, outcome) in table {
        let report =
            bench.execute(Assignment { probe: true, ..bench.script(token, &format!("exit {code}")) }).await;
        assert_eq!((report.outcome(), report.probe), (outcome, true));
    }
    assert!(bench.leader.script(|script| script.begun.is_empty()));
}

#[tokio::test(flavor = "multi_thread")]
async fn noops_succeed_with_and_without_a_begin() {
    let bench = Bench::start().await;
    bench.leader.assign(noop(1));
    bench.leader.assign(Assignment { idempotent: true, ..noop(2) });
    for token in [1, 2] {
        bench.leader.report(token).await.assert_success();
    }
    assert_eq!(bench.leader.begun_tokens(), [1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wait_asks_until_the_answer_is_yes() {
    let bench = Bench::start().await;
    bench.leader.assign(bench.wait(7, "echo asked >> $D/asked; test -e $D/there"));
    wait_until("it asks again", || bench.lines("asked").len() > 2).await;
    assert!(bench.leader.find_report(7).is_none());
    bench.write("there", "");
    bench.leader.report(7).await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_megabyte_of_output_leaves_its_tail() {
    let bench = Bench::start().await;
    let text = "i=0; while [ $i -lt 4096 ]; do printf '%0256d' $i; i=$((i+1)); done; echo end";
    let report = bench.execute(bench.script(7, text)).await;
    report.assert_success();
    assert_eq!(report.stdout.len(), 4096);
    assert!(report.stdout.ends_with("4095end\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_daemon_that_keeps_the_pipes_open_does_not_hold_the_step() {
    let bench = Bench::start().await;
    let daemon = "setsid sh -c 'until [ -e $D/go ]; do sleep 0.01; done; echo tick; echo tock; echo lived > $D/lived' &
                  echo $! > $D/daemon; echo started";
    let report = bench.execute(bench.script(7, daemon)).await;
    report.assert_success();
    assert_eq!(report.stdout, "started\n");
    assert!(is_alive(bench.wait_for_pid("daemon").await), "it was left running on purpose");
    // It can still write without being killed for it.
    bench.write("go", "");
    bench.wait_for_file("lived").await;
}
