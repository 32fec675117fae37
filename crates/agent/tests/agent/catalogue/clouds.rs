//! AWS, Azure Site Recovery and Google Cloud SQL, played by stubs of their commands that keep a state in files.

use baton_api::Outcome;

use super::{Part, REQUESTED_ONCE, Step};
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
    bench.write("instances", "i-1:on-demand\ti-2:on-demand\n");
    off.run().await.assert_success();
    assert!(bench.lines("stopped")[0].contains("--force --instance-ids i-1 i-2"));
    // AWS rejects the whole request if it includes a one-time Spot instance.
    bench.write("instances", "i-3:spot\ti-1:on-demand\n");
    off.run().await.assert_success();
    assert!(bench.lines("stopped")[1].contains("terminate-instances --instance-ids i-3"));
    assert!(bench.lines("stopped")[2].contains("stop-instances --force --instance-ids i-1"));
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

/// A stub of `az`. As in the examples of Azure's API specification, the id ends with `None` if there is no job.
const AZ: &str = r#"jobs=/Subscriptions/1/resourceGroups/shop/vaults/shop/replicationJobs
case "$*" in
  *"method post"*) echo failover >> "$D/failovers"; echo "UnplannedFailover $jobs/7" > "$D/job" ;;
  *activeLocation*)
    [ ! -e "$D/job" ] || echo asked >> "$D/polls"
    case "$*" in *protectionState*) state=" $(cat "$D/state")" ;; esac
    echo "$(cat "$D/location")$state $(cat "$D/job" 2>/dev/null || echo "None $jobs/None")" ;;
esac"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_failover_of_azure_is_asked_for_once() {
    let mut bench = Bench::start().await;
    bench.write("location", "Primary\n");
    // A job of an earlier failover.
    bench.write("state", "UnplannedFailoverFailed\n");
    let item = "/subscriptions/1/replicationProtectedItems/shop";
    let with = [("item", item), ("poll", "0")];
    let failover = bench.step("azure-site-recovery-failover", &with).with_stub("az", AZ);
    failover.probe().await.assert_outcome(Outcome::Unknown);
    interrupt_while_polling(&mut bench, &failover).await;
    let under_way = failover.probe().await;
    assert_eq!(under_way.outcome(), Outcome::Unknown, "a failover under way is no \"no\": {under_way:?}");
    bench.remove("job");
    bench.write("location", "Recovery\n");
    bench.write("state", "UnplannedFailoverCommitPending\n");
    failover.probe().await.assert_success();
    failover.run().await.assert_success().assert_output("state", "UnplannedFailoverCommitPending");
    assert_eq!(bench.lines("failovers"), ["failover"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failover_of_azure_that_ends_without_a_move_has_failed() {
    let bench = Bench::start().await;
    let answers = r#"case "$*" in
  *"method post"*) echo failover >> "$D/failovers" ;;
  *) if [ ! -e "$D/failovers" ]; then echo "Primary Protected $(cat "$D/scenario" 2>/dev/null || echo None /replicationJobs/None)"
    elif [ -e "$D/seen" ]; then echo "Primary Protected None /replicationJobs/None"
    else touch "$D/seen"; echo "Primary Protected UnplannedFailover /replicationJobs/7"; fi ;;
esac"#;
    let with = [("item", "/Subscriptions/1/shop"), ("poll", "0")];
    let failover = bench.step("azure-site-recovery-failover", &with).with_stub("az", answers);
    // A copy that a test has left is in the way.
    bench.write("scenario", "TestFailover /replicationJobs/3");
    failover.run().await.assert_failure(75);
    bench.remove("scenario");
    let failed = failover.run().await;
    assert_eq!(failed.exit_code, Some(1), "{failed:?}");
    failed.assert_stderr_has("still active at Primary");
    assert_eq!(bench.lines("failovers"), ["failover"]);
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

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_plan_of_azure_is_failed_over_once() {
    let bench = Bench::start().await;
    // The job appears at the second poll, and ends at the third.
    let answers = r#"case "$*" in
  *"method post"*) echo "$*" >> "$D/failovers"; echo "None None" > "$D/job"; echo "7 InProgress" > "$D/next"; echo "('Connection aborted.')" >&2; exit 1 ;;
  *RecoveryPlanName%20eq%20"'shop'"*) cat "$D/places" ;;
  *currentScenarioStatus*) cat "$D/job"
    if [ -e "$D/next" ]; then mv "$D/next" "$D/job"
    elif grep -q InProgress "$D/job"; then cp "$D/after" "$D/places"; echo "7 $(cat "$D/ends")" > "$D/job"; fi ;;
esac"#;
    let plan = "/subscriptions/1/vaults/shop/replicationRecoveryPlans/shop";
    let with = [("plan", plan), ("providers", "A2A,InMageRcm"), ("poll", "0")];
    let failover = bench.step("azure-site-recovery-plan-failover", &with).with_stub("az", answers);
    let table = [
        ("Recovery\nRecovery\n", "Succeeded", Outcome::Succeeded, Outcome::Succeeded),
        ("Recovery\nPrimary\n", "Failed", Outcome::Failed, Outcome::Unknown),
    ];
    for (after, ends, done, probed) in table {
        bench.write("job", "None None");
        bench.write("places", "Primary\nPrimary\n");
        bench.write("after", after);
        bench.write("ends", ends);
        bench.write("failovers", "");
        // If only some of them have moved, a person has to decide.
        let course =
            [(Part::Probe, Outcome::Unknown), (Part::Do, done), (Part::Probe, probed), (Part::Do, done)];
        failover.assert_outcomes(&course).await;
        let asked = bench.lines("failovers");
        assert_eq!(asked.len(), 1, "{asked:?}");
        let providers =
            r#""providerSpecificDetails": [{"instanceType": "A2A"},{"instanceType": "InMageRcm"}]"#;
        assert!(asked[0].contains("/unplannedFailover?") && asked[0].contains(providers), "{asked:?}");
    }
}

/// Google does what it is asked, and its answer is lost.
#[tokio::test(flavor = "multi_thread")]
async fn a_database_of_google_is_moved_once() {
    let bench = Bench::start().await;
    let gcloud = r#"case "$*" in
  *"operations list"*) cat "$D/operations" ;;
  *gceZone* | *instanceType*) cat "$D/state" ;;
  *settingsVersion*) echo west-c,3 ;;
  *print-access-token*) echo hush ;;
esac"#;
    let curl = r#"grep -q 'Bearer hush' || exit 2
echo "$*" >> "$D/requests"
[ ! -e "$D/refuses" ] || { printf '{} HTTP 409'; exit; }
[ ! -e "$D/fails" ] || mv "$D/fails" "$D/operations"
cp "$D/after" "$D/state"; printf ' HTTP 000'; exit 52"#;
    let replica = ("READ_REPLICA_INSTANCE", "CLOUD_SQL_INSTANCE");
    let table = [
        ("google-sql-failover", ("to", "west-c"), ("west-b", "west-c"), "/failover", "FAILOVER"),
        ("google-sql-promote", ("kind", "promote"), replica, "/promoteReplica", "PROMOTE_REPLICA"),
        (
            "google-sql-promote",
            ("kind", "failover"),
            replica,
            "/promoteReplica?failover=true",
            "PROMOTE_REPLICA",
        ),
        ("google-sql-promote", ("kind", "switchover"), replica, "/switchover", "SWITCHOVER"),
    ];
    for (name, own, (before, after), request, operation) in table {
        bench.write("state", before);
        bench.write("after", after);
        bench.write("requests", "");
        bench.write("operations", "BACKUP_VOLUME,RUNNING\n");
        let with = [("project", "shop"), ("instance", "orders"), own, ("poll", "0")];
        let moved = bench.step(name, &with).with_stub("gcloud", gcloud).with_stub("curl", curl);
        moved.assert_outcomes(&REQUESTED_ONCE).await;
        let asked = bench.lines("requests");
        assert!(asked.len() == 1 && asked[0].ends_with(&format!("instances/orders{request}")), "{asked:?}");
        bench.write("state", before);
        bench.write("refuses", "");
        assert_eq!(moved.run().await.exit_code, Some(75), "{request}");
        bench.remove("refuses");
        bench.write("after", before);
        bench.write("fails", &format!("{operation},DONE,7,the zone is full\n"));
        moved.run().await.assert_outcome(Outcome::Failed).assert_stderr_has("the zone is full");
        bench.write("operations", &format!("{operation},RUNNING\n"));
        let under_way = moved.probe().await;
        assert_eq!(under_way.outcome(), Outcome::Unknown, "{request}: {under_way:?}");
    }
}
