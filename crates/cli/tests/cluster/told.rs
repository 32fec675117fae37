//! What people are told is true: who has decided, what is not there, and what stays.

use crate::support::marks::{assert_contains, step};
use crate::support::{Cluster, REGIONS};

#[test]
fn one_person_is_one_on_every_machine() {
    let cluster = Cluster::start(&REGIONS, "");
    let ask = "  steps: [{name: go, approval: {message: \"Go?\", approvers: 2, twoPerson: true}}]\n";
    let plan = cluster.plan("two", ask);
    let started = cluster.baton_as("ann@desk", "", &["run", "start", &plan, "-o", "name"]).success();
    let run = started.stdout.trim();
    let approve = ["run", "approve", run, "go"];
    cluster.baton_as("Ann@bastion", "", &approve).fails_with(7, "you started the run as ann@desk");
    cluster.baton_as("bo@desk", "", &approve).success();
    let again = cluster.baton_as("bo@laptop", "", &approve).success();
    assert!(again.stdout.contains("1 of 2 approvals (bo@desk)"), "{again:?}");
    assert!(again.stderr.contains("each person counts once"), "{again:?}");
    cluster.baton_as("cy@desk", "", &approve).success();
    cluster.baton(&["run", "wait", run]).success();
}

#[test]
fn an_error_about_an_unknown_name_lists_the_known_ones() {
    let cluster = Cluster::start(&REGIONS, "");
    let spec = "  params: {to: {type: region}}\n  steps: [{name: ask, approval: \"Go?\"}, \
                {name: move, needs: [ask], region: \"${params.to}\", idempotent: true, command: \"true\"}]\n";
    let plan = cluster.plan("small", spec);
    let refused = cluster.baton(&["run", "start", &plan, "--param", "to=wset"]).with_code(7);
    assert_contains(&refused.stderr, &["region wset", "--new-regions"]);
    let told = cluster.baton(&["run", "start", &plan, "--param", "to=wset", "--new-regions"]).success();
    assert!(told.stderr.contains("region wset") && told.stderr.contains("east, north, west"), "{told:?}");
    let told = cluster.baton(&["run", "start", &plan, "--param", "to=west"]).success();
    assert_eq!(
        told.stderr,
        "version 1 of small is not proven: no run or drill has shown that its steps work\n"
    );
    assert_eq!(cluster.step("small-2", "move")["region"], "west", "known before it begins");

    let list = |filter: &str, name: &str| cluster.baton(&["run", "list", filter, name]);
    list("--status", "faild").fails_with(2, "running, paused");
    list("--plan", "smal").fails_with(4, "baton plan list");
    list("--after", "small-9").with_code(4);
    assert_eq!(list("--status", "failed").success().stdout, "no runs\n");
}

#[test]
fn what_nothing_takes_back_is_not_called_undone() {
    let cluster = Cluster::start(&REGIONS, "");
    let copy = step("copy", "idempotent: true, command: 'true'");
    let plan = cluster.plan("copies", &format!("  steps:\n{copy}"));
    let run = cluster.run_to_end(&plan, 0)["run"].as_str().expect("an id").to_owned();
    cluster.baton(&["run", "undo", &run]).fails_with(7, "their effects stay: copy");
    assert_eq!(cluster.show(&run)["status"], "succeeded");

    let undo = "undo: {idempotent: true, command: 'true'}";
    let shift = step("shift", &format!("needs: [copy], idempotent: true, command: 'true', {undo}"));
    let plan = cluster.plan("half", &format!("  steps:\n{copy}{shift}"));
    let run = cluster.run_to_end(&plan, 0)["run"].as_str().expect("an id").to_owned();
    let told = cluster.baton(&["run", "undo", &run]).success();
    assert!(told.stderr.contains("keep their effects: copy"), "{told:?}");
    cluster.wait_for_run(&run, "undone");
    let page = cluster.baton(&["run", "show", &run]).success().stdout;
    assert!(page.contains("– undone") && page.contains("the effects of copy"), "{page}");
}
