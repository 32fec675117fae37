//! `baton apply`: many files at once, all or nothing.

use std::fs;

use crate::support::{Cluster, CommandOutput, run_baton};

const WAITS: &str = "{steps: [{name: a, wait: 1h}]}";
const CHILD: &str = "{params: {zone: {type: string}}, steps: [{name: a, uses: pause}]}";
const PARENT: &str =
    "\n  steps:\n    - name: a\n      plan:\n        name: shop-dns\n        params: {zone: prod}";
const TRIGGER: &str = "{when: {signal: {alertname: Down}}, then: {plan: shop-all, start: ask}}";
const PRUNE: [&str; 3] = ["--prune", "--set", "shop"];

fn write(cluster: &Cluster, kind: &str, name: &str, spec: &str) -> String {
    fs::create_dir_all(cluster.path("files")).expect("a folder");
    let text = format!("apiVersion: baton/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n");
    cluster.write(&format!("files/{name}.yaml"), &text)
}

fn remove(cluster: &Cluster, name: &str) {
    fs::remove_file(cluster.path(&format!("files/{name}.yaml"))).expect("the file");
}

fn apply(cluster: &Cluster, flags: &[&str]) -> CommandOutput {
    cluster.baton(&[&["apply", &cluster.file("files")], flags].concat())
}

fn plans(cluster: &Cluster) -> String {
    cluster.baton(&["plan", "list", "-o", "name"]).success().stdout
}

fn cluster_with_shop() -> Cluster {
    let cluster = Cluster::start(&[], "");
    write(&cluster, "StepTemplate", "pause", "{wait: 1h}");
    write(&cluster, "Plan", "shop-dns", CHILD);
    write(&cluster, "Plan", "shop-all", PARENT);
    write(&cluster, "Trigger", "down", TRIGGER);
    write(&cluster, "Service", "shop", "{regions: [east, west], active: [east]}");
    assert!(apply(&cluster, &PRUNE).success().stdout.ends_with("5 created\n"));
    cluster
}

#[test]
fn only_differences_are_applied_and_decisions_of_people_stay() {
    let cluster = cluster_with_shop();
    let text = fs::read_to_string(cluster.path("files/shop-all.yaml")).expect("the file");
    cluster.write("files/shop-all.yaml", &format!("\u{feff}{}", text.replace('\n', "\r\n")));
    assert_eq!(apply(&cluster, &["--dry-run", "--exit-code", "-o", "name"]).success().stdout, "");

    cluster.baton(&["trigger", "disable", "down"]).success();
    write(&cluster, "Trigger", "down", &TRIGGER.replace("ask", "run"));
    write(&cluster, "Service", "shop", "{regions: [east, west], active: [west]}");
    write(&cluster, "StepTemplate", "pause", "{wait: 2h}");
    let diff = apply(&cluster, &["--dry-run", "--exit-code"]).with_code(1).stdout;
    assert!(diff.contains("\n-spec: {wait: 1h}\n+spec: {wait: 2h}\n"), "{diff}");
    let changed = apply(&cluster, &["-o", "name", "--request-id", "once"]).success().stdout;
    assert_eq!(changed, "StepTemplate/pause\nTrigger/down\nPlan/shop-dns\nService/shop\n");
    assert_eq!(apply(&cluster, &["-o", "json", "--request-id", "once"]).json()["repeated"], true);
    assert_eq!(apply(&cluster, &PRUNE).success().stdout, "5 unchanged\n");
    assert!(cluster.json(&["trigger", "list"])["automations"][0]["disabled"].is_object());
    assert_eq!(cluster.json(&["service", "show", "shop"])["regions"]["east"], "active");
}

#[test]
fn a_wrong_file_is_named_with_its_line_and_changes_nothing() {
    let cluster = cluster_with_shop();
    write(&cluster, "Plan", "valid", WAITS);
    for (kind, spec, expected) in [
        ("Plan", PARENT.replace("zone", "zome").as_str(), "wrong.yaml:9:18"),
        ("Plan", &PARENT.replace("shop-dns", "nowhere"), "wrong.yaml:8:15"),
        ("Plan", "{steps: []}", "wrong.yaml:4:"),
        ("Service", "{regions: [east], active: [east], data: [orders]}", "there is no dataset `orders`"),
        ("Trigger", &TRIGGER.replace("shop-all", "shop-dns"), "`zone`"),
    ] {
        write(&cluster, kind, "wrong", spec);
        apply(&cluster, &[]).fails_with(3, expected);
        run_baton(&["plan", "check", &cluster.file("files")], &[]).fails_with(3, expected);
    }
    let misspelt = write(&cluster, "Plan", "wrong", &PARENT.replace("zone", "zome"));
    cluster.baton(&["plan", "register", &misspelt]).fails_with(3, "no parameter `zome`");
    assert_eq!(plans(&cluster), "shop-all\nshop-dns\n");

    let circle = write(&cluster, "Plan", "shop-dns", &CHILD.replace("uses: pause", "plan: shop-all"));
    cluster.baton(&["apply", &circle]).fails_with(7, "shop-dns → shop-all → shop-dns");
    let child = write(&cluster, "Plan", "shop-dns", WAITS);
    cluster.baton(&["apply", &child]).fails_with(3, "the registered plan `shop-all`");
    cluster.baton(&["plan", "register", &child]).success();
    cluster.baton(&["run", "start", "shop-all"]).fails_with(2, "no parameter `zone`");
}

#[test]
fn a_file_has_several_documents_and_those_of_other_tools_are_skipped() {
    let cluster = cluster_with_shop();
    let plan = |name: &str, spec: &str| {
        format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}}}\nspec: {spec}\n")
    };
    let save = |documents: &[&str]| cluster.write("files/all.yaml", &documents.join("---\n"));
    let kubernetes = "apiVersion: v1\nkind: Service\n";
    cluster.write("files/renovate.json", r#"{"extends": []}"#);
    cluster.write("files/chart.yaml", "a: {{ b }} c: d");
    let flags = [&PRUNE[..], &["--exclude", "chart.*"]].concat();
    save(&[&plan("one", WAITS), kubernetes, &plan("two", WAITS)]);
    let applied = apply(&cluster, &flags).success();
    assert!(applied.stdout.contains("2 created"), "{}", applied.stdout);
    assert!(
        ["all.yaml:6", "renovate.json"].iter().all(|name| applied.stderr.contains(name)),
        "{}",
        applied.stderr
    );

    save(&[&plan("two", WAITS), &plan("one", WAITS)]);
    assert_eq!(apply(&cluster, &flags).success().stdout, "7 unchanged\n");

    save(&[&(plan("two", WAITS) + "\n{{ template: [")]);
    apply(&cluster, &[&flags[..], &["--exclude", "all.yaml/"]].concat())
        .fails_with(3, "all.yaml is only excluded");

    save(&[&plan("one", WAITS), &plan("two", &PARENT.replace("shop-dns", "nowhere"))]);
    let checked =
        cluster.baton(&["plan", "check", &cluster.file("files"), "--exclude", "chart.*"]).with_code(3);
    assert!(checked.stdout.contains("plan one"), "{}", checked.stdout);
    for said in [apply(&cluster, &flags).with_code(3).stderr, checked.stderr] {
        assert!(said.contains("all.yaml:13:15"), "{said}");
    }

    save(&["# apiVersion: baton/v1\n"]);
    assert!(apply(&cluster, &flags).with_code(3).stderr.contains("all.yaml has no document"));
    assert!(apply(&cluster, &flags[3..]).success().stderr.contains("all.yaml"));
    assert!(plans(&cluster).contains("two"));
}

#[test]
fn pruning_deletes_only_unused_documents_of_its_set() {
    let cluster = cluster_with_shop();
    cluster.baton(&["apply", &write(&cluster, "Plan", "other", WAITS)]).success();
    assert!(apply(&cluster, &PRUNE).success().stderr.contains("never prunes"));
    apply(&cluster, &["--set", "mail"]).fails_with(7, "belongs to set `shop`");
    let run = cluster.run("shop-all");
    remove(&cluster, "shop-all");
    apply(&cluster, &PRUNE).fails_with(7, "still uses plan `shop-all`");
    for name in ["down", "shop-dns", "pause", "other", "shop"] {
        remove(&cluster, name);
    }
    apply(&cluster, &PRUNE).fails_with(2, "has no file");
    write(&cluster, "Plan", "last", WAITS);
    apply(&cluster, &PRUNE).fails_with(7, "run `shop-all-1` has not ended");
    cluster.baton(&["run", "cancel", &run]).success();
    cluster.wait_for_run(&run, "canceled");
    assert!(apply(&cluster, &PRUNE).success().stdout.ends_with("1 created, 5 deleted\n"));
    assert_eq!(plans(&cluster), "last\nother\n");

    write(&cluster, "Plan", "other", WAITS);
    apply(&cluster, &["--set", "shop", "--adopt"]).success();
    remove(&cluster, "other");
    apply(&cluster, &PRUNE).success();
    assert_eq!(plans(&cluster), "last\n");
}

#[test]
fn an_apply_and_its_dry_run_say_what_the_cluster_would_lose() {
    let cluster = cluster_with_shop();
    let checked = "regions: [east, west], active: [east], limits: {atMost: 1}, check: {command: ['true']}";
    write(&cluster, "Service", "db", &format!("{{{checked}, lease: {{lasts: 6s}}}}"));
    apply(&cluster, &PRUNE).success();
    write(&cluster, "Service", "db", &format!("{{{checked}}}"));
    let dry_run = [&PRUNE[..], &["--dry-run"]].concat();
    assert!(apply(&cluster, &dry_run).success().stderr.contains("db.yaml: this removes its lease"));

    cluster.baton(&["service", "set", "shop", "west", "active", "--reason", "by hand"]).success();
    cluster.baton(&["trigger", "disable", "down"]).success();
    remove(&cluster, "shop");
    remove(&cluster, "down");
    for flags in [&dry_run[..], &PRUNE] {
        apply(&cluster, flags).fails_with(7, "`baton service delete shop`");
    }
    cluster.baton(&["service", "delete", "shop"]).success();
    assert!(apply(&cluster, &PRUNE).success().stderr.contains("it returns disabled"));
    write(&cluster, "Trigger", "down", TRIGGER);
    for flags in [&dry_run[..], &PRUNE] {
        assert!(apply(&cluster, flags).success().stderr.contains("`baton trigger enable down`"));
    }
}

#[test]
fn a_team_takes_neither_the_move_nor_the_set_of_another() {
    let mut cluster = Cluster::start_secured("", &[]);
    for team in ["mail", "shop"] {
        cluster
            .invite(team, &["--person", team, "--role", "author", "--plans", &format!("{team}-*")])
            .success();
    }
    write(&cluster, "StepTemplate", "pause", "{wait: 1h}");
    apply(&cluster, &PRUNE).success();
    cluster.act_as("shop");
    write(&cluster, "Plan", "shop-move", WAITS);
    apply(&cluster, &PRUNE).success();

    cluster.act_as("mail");
    let own = write(&cluster, "Plan", "mail-move", WAITS);
    for set in ["shop", "shop-new"] {
        cluster.baton(&["apply", &own, "--set", set]).fails_with(7, "belongs to another team");
    }
    cluster.baton(&["apply", &own, "--set", "mail"]).success();
    for key in ["move", "join"] {
        let spec = format!("{{regions: [east, west], active: [east], {key}: shop-move}}");
        let file = write(&cluster, "Service", "mail-db", &spec);
        cluster.baton(&["apply", &file]).fails_with(7, "`author` for plan `shop-move`");
        cluster.baton(&["service", "register", &file]).fails_with(7, "`author` for plan `shop-move`");
    }
}

#[test]
fn each_change_needs_its_role() {
    let mut cluster = Cluster::start_secured("", &[]);
    cluster.invite("ana", &["--person", "ana", "--role", "author", "--plans", "shop-*"]).success();
    cluster.invite("ben", &["--person", "ben", "--role", "operator", "--plans", "shop-*"]).success();
    write(&cluster, "Plan", "mail", "{steps: [{name: a, approval: {message: Go, roles: [dba]}}]}");
    assert!(apply(&cluster, &PRUNE).success().stderr.contains("`dba`, which nobody has"));

    cluster.act_as("ana");
    write(&cluster, "Plan", "shop-all", WAITS);
    write(&cluster, "Trigger", "down", TRIGGER);
    write(&cluster, "Plan", "mail", WAITS);
    apply(&cluster, &[]).fails_with(7, "mail.yaml: person/ana needs the role `author`");
    remove(&cluster, "mail");
    apply(&cluster, &PRUNE).fails_with(7, "plan `mail`: person/ana needs the role `author`");
    assert_eq!(plans(&cluster), "mail\n");
    apply(&cluster, &[]).success();

    cluster.act_as("ben");
    cluster.baton(&["trigger", "disable", "down"]).success();
    for change in ["enable", "delete"] {
        cluster.baton(&["trigger", change, "down"]).fails_with(7, "`author`");
    }
}

#[test]
fn too_many_managed_services_are_refused_and_change_nothing() {
    let cluster = cluster_with_shop();
    let spec = "{sides: [{region: east, agent: e1}], commands: {status: a, start: a, stop: a}}";
    let write_services = |numbers: std::ops::Range<usize>| {
        numbers.for_each(|number| drop(write(&cluster, "Service", &format!("s{number}"), spec)));
    };
    write_services(0..251);
    assert!(apply(&cluster, &[]).stderr.contains("more than 250 managed services; apply them in parts"));
    write_services(251..2501);
    assert!(apply(&cluster, &[]).stderr.contains("2501 managed services, and 2500 is the most"));
    assert_eq!(cluster.baton(&["service", "list", "-o", "name"]).stdout, "shop\n");
    (250..2501).for_each(|number| remove(&cluster, &format!("s{number}")));
    assert!(apply(&cluster, &["--dry-run"]).stdout.contains("Service s249"));
}

#[test]
fn a_leader_that_dies_during_an_apply_leaves_all_documents_or_none() {
    let mut cluster = Cluster::start(&[], "");
    for number in 0..1000 {
        write(&cluster, "Plan", &format!("plan-{number}"), WAITS);
    }
    let (leader, files) = (cluster.leader(), cluster.file("files"));
    let only_leader = cluster.address(leader).to_owned();
    let mut client = std::process::Command::new(env!("CARGO_BIN_EXE_baton"));
    client.args(["apply", &files, "--servers", &only_leader]).stdout(std::process::Stdio::null());
    let mut client = client.spawn().expect("baton runs");
    // Documents that were written one by one would be incomplete now.
    cluster.wait_until("the first plan", || cluster.baton(&["plan", "get", "plan-0"]).code == 0);
    cluster.kill_server(leader);
    client.kill().and_then(|()| client.wait()).expect("the client ends");
    cluster.leader_other_than(leader);
    assert_eq!(apply(&cluster, &[]).success().stdout, "1000 unchanged\n");
}
