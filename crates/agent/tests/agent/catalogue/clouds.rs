//! AWS and Azure Site Recovery, played by stubs of their commands that keep a state in files.

use baton_api::Outcome;

use super::{REQUESTED_ONCE, Step};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, find_supervisors, kill};

/// Runs a step until it polls its job. Then its supervisor and the agent die, and another agent starts.
async fn interrupt_while_polling(bench: &mut Bench, step: &Step) {
    let killed = async {
        bench.wait_for_file("polls").await;
        find_supervisors(&bench.data_dir()).into_iter().for_each(kill);
    };
    let (report, ()) = tokio::join!(step.run(), killed);
    report.assert_outcome(Outcome::Unknown);
    bench.restart_agent().await;
}

fn aws_restore(bench: &Bench, metadata: &str, answers: &str) -> Step {
    let with = [
        ("region", "eu-west-1"),
        ("recovery-point", "arn:aws:backup:x"),
        ("role", "arn:aws:iam::1:role/r"),
        ("metadata", metadata),
        ("poll", "0"),
    ];
    bench.step("aws-backup-restore", &with).with_stub("aws", answers)
}

/// A stub of `aws`. For a known idempotency token it returns the existing job.
const AWS: &str = r#"token=$(echo "$*" | sed -n 's/.*--idempotency-token \([^ ]*\).*/\1/p')
case "$*" in
  *start-restore-job*) [ -e "$D/job-$token" ] || { echo new >> "$D/jobs"; touch "$D/job-$token"; }; echo "job-of-$token" ;;
  *"--query Status "*) echo asked >> "$D/polls"; cat "$D/status" 2>/dev/null || echo RUNNING ;;
  *StatusMessage*) echo "the key is gone" ;;
  *CreatedResourceArn*) echo "arn:aws:rds:west:1:db:orders" ;;
esac"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_of_aws_is_started_once_and_found_again_by_another_agent() {
    let mut bench = Bench::start().await;
    let restore = aws_restore(&bench, "{}", AWS);
    interrupt_while_polling(&mut bench, &restore).await;
    bench.write("status", "COMPLETED\n");
    let again = restore.run().await;
    again.assert_success().assert_output("job", "job-of-run-1:step");
    again.assert_output("resource", "arn:aws:rds:west:1:db:orders");
    assert_eq!(bench.lines("jobs"), ["new"], "there was one job");
    bench.write("status", "FAILED\n");
    let failed = restore.run().await;
    assert_eq!((failed.outcome(), failed.stderr.as_str()), (Outcome::Failed, "the key is gone\n"));
}

/// An accepted request proves nothing: only the states of the instances do.
#[tokio::test(flavor = "multi_thread")]
async fn instances_of_aws_are_off_once_all_say_so() {
    let bench = Bench::start().await;
    let answers = r#"case "$*" in
  *stop-instances*i-3*) echo "You can't stop the Spot Instance 'i-3'" >&2; exit 254 ;;
  *stop-instances* | *terminate-instances*) echo "$*" >> "$D/stopped" ;;
  *State.Name*) cat "$D/states" 2>/dev/null || echo None ;;
  *InstanceId*) cat "$D/instances" ;;
esac"#;
    let with = [("region", "eu-west-1"), ("tag", "site=east")];
    let off = bench.step("aws-machines-off", &with).with_stub("aws", answers);
    let off = off.with_stub("sleep", r#"echo stopped stopped > "$D/states""#);
    bench.write("instances", "i-1:on-demand\ti-2:on-demand\n");
    bench.write("states", "stopped stopping");
    off.run().await.assert_success();
    assert_eq!(bench.lines("states"), ["stopped stopped"], "it was waited for");
    assert!(bench.lines("stopped")[0].contains("--force --instance-ids i-1 i-2"));
    // AWS rejects the whole request if it includes a one-time Spot instance.
    bench.write("instances", "i-3:spot\ti-1:on-demand\n");
    off.run().await.assert_success();
    assert!(bench.lines("stopped")[1].contains("terminate-instances --instance-ids i-3"));
    assert!(bench.lines("stopped")[2].contains("--skip-os-shutdown --force --instance-ids i-1"));
    let probes = [
        ("running stopped", Outcome::Failed),
        ("stopped terminated", Outcome::Succeeded),
        ("None", Outcome::Unknown),
    ];
    for (states, outcome) in probes {
        bench.write("states", states);
        assert_eq!(off.probe().await.outcome(), outcome, "{states}");
    }
}

/// After an hour AWS may have forgotten the token: only an older job that restores the same is taken for one's own.
#[tokio::test(flavor = "multi_thread")]
async fn a_restore_of_aws_whose_token_is_forgotten_is_not_started_again() {
    let bench = Bench::start().await;
    let answers = r#"case "$*" in
  *list-restore-jobs*) echo "other mine" ;;
  *get-restore-job-metadata*other*) echo '{"name": "drill"}' ;;
  *get-restore-job-metadata*) printf '{\n  "size": "2",\n  "name": "%s"\n}\n' "$MINE" ;;
  *start-restore-job*) echo new >> "$D/jobs"; echo "new" ;;
  *"--query Status "*) echo COMPLETED ;;
esac"#;
    let mut restore = aws_restore(&bench, r#"{"name": "orders", "size": "2"}"#, answers);
    restore.environment.insert("BATON_ATTEMPT".into(), "2".into());
    restore.environment.insert("MINE".into(), "orders".into());
    restore.run().await.assert_success().assert_output("job", "mine");
    restore.environment.insert("MINE".into(), "another".into());
    restore.run().await.assert_outcome(Outcome::Failed).assert_stderr_has("nothing else was started");
    assert!(!bench.path("jobs").exists(), "there was no other job");
}

#[tokio::test(flavor = "multi_thread")]
async fn azure_gets_no_request_for_machines_that_have_moved_or_are_being_tested() {
    let bench = Bench::start().await;
    let item = |answer| bench.step("azure-site-recovery-failover", &[("item", "/i")]).with_stub("az", answer);
    item("echo Primary Protected TestFailover /jobs/3").run().await.assert_failure(75);
    item("echo Recovery CommitPending None /jobs/None")
        .run()
        .await
        .assert_success()
        .assert_output("state", "CommitPending");
    let partly = r#"case "$*" in *activeLocation*) echo Recovery; echo Primary ;; *) echo 7 Failed ;; esac"#;
    bench
        .step("azure-site-recovery-plan-failover", &[("plan", "/p")])
        .with_stub("az", partly)
        .run()
        .await
        .assert_failure(75);
    assert!(!bench.lines("asked").concat().contains("post"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failover_of_azure_is_tried_out_and_its_copy_removed() {
    let bench = Bench::start().await;
    // A removed copy leaves `MarkedForDeletion` behind.
    let answers = r#"jobs=/Subscriptions/1/vaults/shop/replicationJobs
case "$*" in
  *testFailoverCleanup*) rm "$D/copy" ;;
  *"method post"*) echo new >> "$D/copies"; touch "$D/copy" ;;
  *) if [ -e "$D/copy" ]; then state=WaitingForCompletion scenario=TestFailover job=7
    else state=$([ ! -e "$D/copies" ] || echo MarkedForDeletion) scenario=None job=None; fi
    case "$*" in *scenarioName*) ;; *) scenario= ;; esac
    echo "${state:-None} ${scenario:+$scenario }$jobs/$job" ;;
esac"#;
    let with = [("item", "/subscriptions/1/shop"), ("network", "/subscriptions/1/test"), ("poll", "0")];
    let test = bench.step("azure-site-recovery-test-failover", &with).with_stub("az", answers);
    test.assert_outcomes(&REQUESTED_ONCE).await;
    test.undo().await.assert_success();
    test.undo().await.assert_success();
    test.probe().await.assert_outcome(Outcome::Unknown);
    test.run().await.assert_success();
    assert_eq!(bench.lines("copies"), ["new", "new"]);
}
