//! Branches that are repeated, runs that begin later, and decisions about several runs at once.

use std::fs::File;
use std::io::Write;
use std::process::{Command, Stdio};

use crate::support::marks::statuses;
use crate::support::{Cluster, REGIONS};

#[test]
fn a_branch_is_repeated_under_another_leader_and_nothing_in_it_takes_effect_twice() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let (good, undo) =
        (cluster.file("good"), cluster.mark("dropped") + "; " + &cluster.blocking_command("dropping"));
    let spec = format!(
        r#"  onFailure: pause
  steps:
    - {{name: other, region: east, idempotent: false, command: '{other}'}}
    - {{name: copy, region: west, idempotent: false, command: '{copy}', undo: {{idempotent: true, command: '{undo}'}}}}
    - {{name: check, needs: [copy], region: north, idempotent: true, command: 'test -e {good}'}}
"#,
        other = cluster.mark("other"),
        copy = cluster.mark("copied"),
    );
    let run = cluster.run_plan("shop", &spec);
    cluster.wait_for_run(&run, "paused");
    cluster.release("good");
    cluster.baton(&["run", "retry", &run, "check", "--from-start", "--reason", "a bad copy"]).success();
    cluster.wait_until("the undo to begin", || !cluster.witness("dropped").is_empty());
    cluster.replace_leader();
    cluster.release("dropping");
    cluster.wait_for_run(&run, "succeeded");
    let counts = ["other", "copied", "dropped"].map(|witness| cluster.witness(witness).len());
    assert_eq!(counts, [1, 2, 1], "{:#}", cluster.show(&run));
}

#[test]
fn a_retry_warns_of_exactly_the_effects_that_it_may_repeat() {
    let cluster = Cluster::start(&REGIONS, "");
    let fails = "region: west, onFailure: continue, command: exit 3";
    let spec = format!(
        "  params: {{size: {{type: string, default: small}}}}
  steps:
    - {{name: charge, idempotent: false, {fails}}}
    - {{name: safe, idempotent: true, {fails}}}
    - {{name: probed, idempotent: false, probe: {{command: exit 1}}, {fails}}}
    - {{name: refused, idempotent: false, noEffect: [3], {fails}}}
    - {{name: spare, idempotent: false, optional: true, region: west, command: exit 3}}
"
    );
    let run = cluster.run_plan("shop", &spec);
    for which in [
        &[run.as_str()][..],
        &["--all-of", "shop"],
        &[&run, "safe", "--from-start"],
        &[&run, "safe", "--from-start", "--despite-effects", "--reason", "once more"],
        &[&run, "safe", "--param", "size=large", "--reason", "too small", "--dry-run"],
    ] {
        cluster.wait_for_run(&run, "failed");
        let retried = cluster.baton(&[&["run", "retry"], which].concat()).success();
        assert!(retried.stderr.contains(": charge must not happen twice"), "{retried:?}");
    }
}

#[test]
fn a_repeated_branch_warns_of_its_own_failed_steps() {
    let cluster = Cluster::start(&REGIONS, "");
    let spec = "  onFailure: pause
  steps:
    - {name: charge, region: west, idempotent: false, onFailure: continue, command: exit 3}
    - {name: other, region: west, idempotent: false, onFailure: continue, command: exit 3}
    - {name: consent, approval: {message: now?}}
    - {name: either, needs: [charge, consent], barrier: {atLeast: 1}}
    - {name: check, needs: [either], region: west, idempotent: true, command: exit 3}
";
    let run = cluster.run_plan("shop", spec);
    cluster.wait_until("two failures", || {
        statuses(&cluster.show(&run)).iter().filter(|status| status.contains("failed")).count() == 2
    });
    cluster.baton(&["run", "approve", &run, "consent"]).success();
    cluster.wait_for_run(&run, "paused");
    let retried = cluster.baton(&["run", "retry", &run, "check", "--from-start"]).success();
    assert!(retried.stderr.contains(": charge must not happen twice"), "{retried:?}");
}

#[test]
fn of_two_people_who_confirm_a_retry_only_the_first_repeats_the_step() {
    if Command::new("script").arg("--version").output().is_err() {
        return crate::skip::skip("`script` of util-linux is not installed");
    }
    let cluster = Cluster::start(&REGIONS, "");
    let charge = cluster.mark("charged");
    let spec = format!(
        "  steps: [{{name: charge, region: west, idempotent: false, command: '{charge}; exit 3'}}]\n"
    );
    let run = cluster.run_plan("shop", &spec);
    cluster.wait_for_run(&run, "failed");
    let terminals = ["ana", "ben"].map(|person| {
        let terminal = Command::new("script")
            .args(["-qec", &format!("\"$BATON\" run retry {run}"), "/dev/null"])
            .env("BATON", env!("CARGO_BIN_EXE_baton"))
            .envs([("BATON_SERVERS", &*cluster.servers()), ("BATON_OPERATOR", person)])
            .env("XDG_CONFIG_HOME", "/dev/null")
            .env_remove("BATON_CONTEXT")
            .stdin(Stdio::piped())
            .stdout(File::create(cluster.file(person)).unwrap())
            .spawn();
        cluster.wait_until("the question", || cluster.witness(person).concat().contains("Type the region"));
        terminal.unwrap()
    });
    let codes = terminals.map(|mut terminal| {
        terminal.stdin.as_mut().unwrap().write_all(b"west\n").unwrap();
        let code = terminal.wait().unwrap().code();
        cluster.wait_for_run(&run, "failed");
        code
    });
    assert_eq!(codes, [Some(0), Some(7)]);
    assert!(cluster.witness("ben").concat().contains("`charge` has failed since you were asked"));
    assert_eq!(cluster.witness("charged").len(), 2);
}

#[test]
fn a_run_begins_when_its_time_has_come() {
    let cluster = Cluster::start(&REGIONS, "");
    let plan = cluster.plan("shop", "  locks: [shop]\n  steps: [{name: a, noop: {}}]\n");
    let start = |flags: &[&str]| {
        cluster.baton(&[&["run", "start", plan.as_str(), "--request-id", "r1"], flags].concat())
    };
    let later = start(&["--at", "2099-01-02 03:04 Europe/Berlin"]).success();
    assert!(later.stderr.contains("2099-01-02 02:04 UTC"), "{later:?}");
    let waits = cluster.show("shop-1");
    assert_eq!([&waits["status"], &waits["reason"]], ["running", "it begins at 2099-01-02 02:04 UTC"]);
    cluster.baton(&["run", "start", &plan, "--at", "2001-01-02 03:04 UTC"]).fails_with(2, "is in the past");
    // A repeated request cannot change the time.
    let repeated = start(&["--at", "2099-01-03 03:04 UTC"]).success();
    assert!(repeated.stderr.contains("start shop-1 at 2099-01-02 02:04 UTC"), "{repeated:?}");
    start(&[]).fails_with(7, "was used before");
    // It holds no locks meanwhile.
    cluster.baton(&["run", "start", "shop", "--wait"]).success();
    cluster.baton(&["run", "cancel", "shop-1"]).success();
    cluster.wait_for_run("shop-1", "canceled");
}

#[test]
fn one_decision_is_about_all_runs_that_a_filter_finds() {
    let cluster = Cluster::start(&REGIONS, "");
    let asks = cluster.plan("asks", "  steps: [{name: a, approval: {message: now?}}]\n");
    let rests = cluster.plan("rests", "  steps: [{name: a, wait: 1h}]\n");
    let both = cluster.plan("both", "  steps: [{name: a, approval: {message: now?}}, {name: b, wait: 1h}]\n");
    let runs = [&asks, &asks, &rests, &both].map(|plan| cluster.run(plan));
    cluster.wait_until("people to be asked", || {
        let found = cluster.baton(&["run", "list", "--needs-person", "-o", "name"]).success();
        found.stdout.lines().count() == 3
    });
    let canceled =
        cluster.baton(&["run", "cancel", "--all-needing", "--reason", "another day", "-o", "name"]).success();
    assert_eq!(canceled.stdout, format!("{}\n{}\n", runs[0], runs[1]));
    runs[..2].iter().for_each(|run| drop(cluster.wait_for_run(run, "canceled")));
    assert_eq!(statuses(&cluster.show(&runs[2])), ["a running"]);
    cluster.baton(&["run", "pause", "--all-of", "rests"]).success();
    cluster.baton(&["run", "pause", "--all-of", "asks"]).with_code(4);
    cluster.baton(&["run", "pause"]).with_code(2);
}

#[test]
fn runs_that_failed_together_are_retried_together_and_found_by_their_time() {
    let cluster = Cluster::start(&REGIONS, "");
    let fields = format!("idempotent: true, command: {{run: [test, -e, '{}']}}", cluster.file("mended"));
    let plan = cluster.plan("frail", &format!("  steps: [{{name: a, region: west, {fields}}}]\n"));
    let runs = [&plan, &plan].map(|plan| cluster.run(plan));
    runs.iter().for_each(|run| drop(cluster.wait_for_run(run, "failed")));
    cluster.release("mended");
    let retry = ["run", "retry", "--all-of", "frail", "--reason", "the disk is back", "-o", "name"];
    let retried = cluster.baton(&retry).success();
    assert_eq!(retried.stdout, format!("{}\n{}\n", runs[0], runs[1]));
    runs.iter().for_each(|run| drop(cluster.wait_for_run(run, "succeeded")));
    cluster.baton(&["run", "retry", "--all-of", "frail"]).with_code(4);
    cluster.baton(&["run", "retry", "--all-of", "frail", "a"]).with_code(2);
    let found = |flags: [&str; 2]| {
        let found = cluster.baton(&[&["run", "list", "-o", "name"], flags.as_slice()].concat()).success();
        found.stdout.lines().count()
    };
    assert_eq!([["--until", "1h"], ["--since", "1h"], ["--until", "1ms"]].map(found), [0, 2, 2]);
}
