//! Secrets reach the steps that name them, and appear nowhere else.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::thread;

use baton_api::Assignment;
use baton_plan::expression::Facts;
use baton_plan::reserved;
use serde_json::json;

use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_for};

const SECRET: &str = "correct-horse-battery";

fn with_secret(bench: &Bench, token: u64, text: &str) -> Assignment {
    bench.command(token, &["sh", "-c", text], &[("PASSWORD", &bench.secret(&format!("{SECRET}\n")))])
}

/// Files below a folder that hold the secret.
fn find_files_with_secret(folder: &Path) -> Vec<String> {
    let mut tell = Vec::new();
    for entry in fs::read_dir(folder).unwrap().flatten() {
        let path = entry.path();
        if path.is_dir() {
            tell.extend(find_files_with_secret(&path));
        } else if String::from_utf8_lossy(&fs::read(&path).unwrap_or_default()).contains(SECRET) {
            tell.push(path.display().to_string());
        }
    }
    tell
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_reaches_the_process_and_no_report_no_journal_and_no_process_list() {
    let mut bench = Bench::start().await;
    // The step prints the secret on stdout, on stderr, at the point where a long line is cut, and as an output.
    let text = "echo $$ > $D/pid; until [ -e $D/go ]; do sleep 0.01; done
        printf '%s' \"$PASSWORD\" | wc -c > $D/length
        echo \"pass=$PASSWORD\"; echo \"no: $PASSWORD\" >&2
        echo \"key=<$PASSWORD>\" >> $BATON_OUTPUT; exit 3";
    bench.leader.script(|script| script.acknowledges = false);
    bench.leader.assign(with_secret(&bench, 7, text));
    let pid = bench.wait_for_pid("pid").await;
    for entry in fs::read_dir("/proc").unwrap().flatten() {
        let line = fs::read(entry.path().join("cmdline")).unwrap_or_default();
        assert!(!String::from_utf8_lossy(&line).contains(SECRET), "{}", entry.path().display());
    }
    assert!(Path::new(&format!("/proc/{pid}")).exists());
    bench.write("go", "");
    let report = bench.leader.report(7).await;
    report.assert_failure(3);
    assert_eq!(bench.lines("length")[0].trim(), SECRET.len().to_string(), "without the file's line end");
    assert_eq!((report.stdout.as_str(), report.stderr.as_str()), ("pass=***\n", "no: ***\n"));
    report.assert_output("key", "<***>");
    assert!(
        report
            .lacks
            .is_some_and(|why| why.starts_with("output key is masked: it contains the secret file:/"))
    );
    // The agent's own files (journal, exit record, assignment) do not contain the secret. The step's files may.
    let told = find_files_with_secret(&bench.data_dir());
    assert!(told.iter().all(|path| path.ends_with("attempts/7/output")), "{told:?}");
    // A restarted agent does not report it either.
    bench.restart_agent().await;
    let again = || bench.leader.script(|script| (script.reports.len() > 1).then(|| script.reports.clone()));
    let reports = wait_for("the report again", again).await;
    assert!(!format!("{reports:?}").contains(SECRET));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_end_of_a_long_output_shows_no_part_of_a_secret() {
    let bench = Bench::start().await;
    // The tail of 4096 bytes begins in the middle of the secret.
    let text = format!("printf '%s' \"$PASSWORD\"; printf '%0{}d' 0", 4096 - SECRET.len() / 2);
    let report = bench.execute(with_secret(&bench, 7, &text)).await;
    report.assert_success();
    assert!(report.stdout.starts_with("***000"), "{:.40}", report.stdout);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_that_is_not_there_means_that_nothing_was_started() {
    let bench = Bench::start().await;
    let argv = ["sh", "-c", "echo did >> $D/effects"];
    let report = bench.execute(bench.command(7, &argv, &[("P", "env:BATON_NO_SUCH")])).await;
    report.assert_failure(126);
    let reason = "the secret env:BATON_NO_SUCH cannot be read on the agent";
    assert!(report.reason.starts_with(reason), "{report:?}");
    assert!(bench.lines("effects").is_empty());
    let asked = json!({"url": "http://127.0.0.1:1", "headers": {"a": {"secret": "file:/nonexistent"}}});
    let report = bench.execute(bench.native(8, "http", asked)).await;
    report.assert_failure(75);
    assert!(report.reason.starts_with("the secret file:/nonexistent cannot be read"), "{report:?}");
}

/// A step whose assignment marks these environment variables of the agent as secrets.
fn step_with_secret_names(bench: &Bench, token: u64, names: &str, text: &str) -> Assignment {
    let mut step = bench.script(token, text);
    step.environment.insert("BATON_SECRETS".into(), names.into());
    step
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_reaches_only_the_steps_that_name_it() {
    let mut bench = Bench::start().await;
    let in_environment = |bench: &mut Bench| {
        let mut program = std::process::Command::new("env");
        // Not as arguments, because another test searches all command lines for the secret.
        program.envs([("DEPLOY_TOKEN", SECRET), ("PLAIN", "plain")]);
        bench.start_agent_via(program);
    };
    bench.kill_agent();
    in_environment(&mut bench);
    bench.leader.hello(2).await;
    let show = "echo \"$DEPLOY_TOKEN $PLAIN $BATON_SECRETS\"";
    let argv = ["sh", "-c", "echo \"$T $DEPLOY_TOKEN\" | tee $D/seen"];
    let mut uses = bench.command(7, &argv, &[("T", "env:DEPLOY_TOKEN")]);
    uses.environment.insert("BATON_SECRETS".into(), "DEPLOY_TOKEN".into());
    assert_eq!(bench.execute(uses).await.stdout, "*** ***\n");
    assert_eq!(bench.lines("seen"), [format!("{SECRET} {SECRET}")]);
    // From now on the variable counts as a secret, even after a restart of the agent.
    bench.kill_agent();
    in_environment(&mut bench);
    bench.leader.hello(3).await;
    assert_eq!(bench.execute(step_with_secret_names(&bench, 8, "", show)).await.stdout, " plain \n");
    // A program may have failed because it lacks the variable. A native action reads none.
    let program = step_with_secret_names(&bench, 12, "", "test -n \"$DEPLOY_TOKEN\"");
    let native = Assignment {
        environment: program.environment.clone(),
        ..bench.native(13, "http", json!({"url": "?"}))
    };
    bench.execute(program).await.assert_reason_has("DEPLOY_TOKEN");
    assert!(!bench.execute(native).await.assert_failure(75).reason.contains("DEPLOY_TOKEN"));
    for (token, script, is_noted) in
        [(14, "echo no password; false", true), (15, "echo disk full; false", false)]
    {
        let report = bench.execute(step_with_secret_names(&bench, token, "", script)).await;
        assert_eq!(report.reason.contains("DEPLOY_TOKEN"), is_noted, "{report:?}");
    }
    // A probe or an undo of the step that names it gets it, whatever it names itself.
    assert_eq!(
        bench.execute(step_with_secret_names(&bench, 9, "DEPLOY_TOKEN", show)).await.stdout,
        "*** plain \n"
    );
    // A released coordinator does not send the names of a step's secrets. Then every step gets all of them, and they
    // are masked.
    assert_eq!(bench.execute(bench.script(10, show)).await.stdout, "*** plain \n");
    let encoded =
        step_with_secret_names(&bench, 11, "DEPLOY_TOKEN", "printf %s \"user:$DEPLOY_TOKEN\" | base64");
    assert!(bench.execute(encoded).await.stdout.contains("***"));
}

/// A target that repeats the secret in its error.
#[tokio::test(flavor = "multi_thread")]
async fn an_error_that_repeats_a_secret_is_masked() {
    let bench = Bench::start().await;
    let place = bench.secret(SECRET);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let served = thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let mut request = vec![0; 4096];
        let length = stream.read(&mut request).unwrap();
        let request = String::from_utf8_lossy(&request[..length]).into_owned();
        let body = request.lines().find(|line| line.starts_with("x-key")).unwrap();
        write!(stream, "HTTP/1.1 403 No\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
        request
    });
    let asked = json!({"url": url, "headers": {"x-key": {"secret": place}}});
    let report = bench.execute(bench.native(7, "http", asked)).await;
    assert!(served.join().unwrap().contains(SECRET), "it was sent");
    report.assert_failure(1);
    assert!(report.reason.ends_with("answered 403: x-key: ***"), "{report:?}");
    assert!(!format!("{report:?}").contains(SECRET), "{report:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn success_sees_a_secret_and_reports_only_its_own_value() {
    let bench = Bench::start().await;
    bench.leader.script(|script| script.acknowledges = false);
    let table = [
        ("stdout.contains('horse') && exit_code == 3", Some("true")),
        ("!stderr.contains('horse')", Some("false")),
        ("int(stdout) > 0", None),
    ];
    for (token, (success, value)) in (7..).zip(table) {
        let mut step =
            with_secret(&bench, token, "echo $PASSWORD $BATON_SUCCESS; echo $PASSWORD >&2; exit 3");
        step.environment.insert("BATON_SUCCESS".into(), json!([success, Facts::default()]).to_string());
        let report = bench.execute(step).await;
        assert_eq!(report.outputs.get(reserved::SUCCESS).map(String::as_str), value, "{success}");
        assert!(!format!("{report:?}").contains("horse"), "{report:?}");
    }
    assert_eq!(find_files_with_secret(&bench.data_dir()), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_secrets_of_one_step_change_no_result_of_another() {
    let bench = Bench::start().await;
    let secrets = [("A", &*bench.secret("postgres-production")), ("B", "env:PATH")];
    bench.execute(bench.command(7, &["true"], &secrets)).await.assert_success();
    let text =
        "echo host=postgres-production.example | tee $BATON_OUTPUT; echo \"path=$PATH\" >> $BATON_OUTPUT";
    let other = bench.execute(step_with_secret_names(&bench, 8, "", text)).await;
    other
        .assert_output("host", "postgres-production.example")
        .assert_output("path", &std::env::var("PATH").unwrap());
    assert_eq!((other.lacks, other.stdout.as_str()), (None, "host=***.example\n"));
    // This step names the variable in its probe or its undo.
    bench
        .execute(step_with_secret_names(&bench, 9, "PATH", text))
        .await
        .assert_reason_has("the secret env:PATH");
}
