//! Outputs pass between steps completely, or are reported as missing. Those that are too long for a variable pass
//! through a file.

use baton_api::{Assignment, Outcome};

use crate::assert_report::AssertReport;
use crate::bench::Bench;

#[tokio::test(flavor = "multi_thread")]
async fn an_output_that_cannot_be_kept_is_reported_as_missing() {
    let bench = Bench::start().await;
    let text = r#"printf 'cert<<END\na\nb\nEND\nfolder=gr\374n\nlag=5\n' > "$BATON_OUTPUT""#;
    let report = bench.execute(bench.script(7, text)).await;
    report.assert_exit(Outcome::Succeeded, Some(0));
    let kept: Vec<_> = report.outputs.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
    assert_eq!(kept, [("cert", "a\nb"), ("lag", "5")]);
    let why = "BATON_OUTPUT line 5 is left out: the value is not UTF-8";
    assert_eq!((report.lacks.as_deref(), report.reason.as_str()), (Some(why), why));
    // No step uses the outputs of an undo.
    let mut undo = bench.script(8, "echo nonsense > $BATON_OUTPUT");
    undo.environment.insert("BATON_DIRECTION".into(), "undo".into());
    assert_eq!(bench.execute(undo).await.lacks, None);
}

/// A step that gets an output of this length, and prints what it got.
fn with_output(bench: &Bench, token: u64, length: usize) -> Assignment {
    let text = r#"echo "${#BATON_OUTPUT_A_B} $BATON_OUTPUT_A_C"; wc -c < "$BATON_OUTPUTS_FILE"; cut -c 1-20 "$BATON_OUTPUTS_FILE""#;
    let mut step = bench.script(token, text);
    let outputs = [("BATON_OUTPUT_A_B", "x".repeat(length)), ("BATON_OUTPUT_A_C", "short".to_owned())];
    step.environment.extend(outputs.map(|(name, value)| (name.to_owned(), value)));
    step
}

#[tokio::test(flavor = "multi_thread")]
async fn an_output_too_long_for_a_variable_is_passed_in_a_file() {
    let bench = Bench::start().await;
    let around = r#"{"BATON_OUTPUT_A_B":"","BATON_OUTPUT_A_C":"short"}"#.len();
    let report = bench.execute(with_output(&bench, 7, 1000)).await;
    assert_eq!(report.stdout, format!("1000 short\n{}\n{{\"BATON_OUTPUT_A_B\":\n", around + 1000));
    assert_eq!(report.reason, "");
    // More than the first release took in one message.
    let length = 5 << 20;
    let report = bench.execute(with_output(&bench, 8, length)).await;
    report.assert_success();
    assert_eq!(report.stdout, format!("0 short\n{}\n{{\"BATON_OUTPUT_A_B\":\n", around + length));
    assert!(report.reason.ends_with("BATON_OUTPUTS_FILE names: BATON_OUTPUT_A_B"), "{}", report.reason);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_argument_that_linux_does_not_take_is_named() {
    let bench = Bench::start().await;
    let text = format!(": {}", "x".repeat(200_000));
    let report = bench.execute(bench.script(7, &text)).await;
    report.assert_failure(126);
    let reason = "argument 2 of sh has 200002 bytes, and Linux takes 131071";
    assert!(report.reason.starts_with(reason), "{}", report.reason);
}
