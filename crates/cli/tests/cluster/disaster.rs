//! All is lost, or a majority is: a new cluster begins, and what must not happen twice does not.

use std::net::TcpStream;

use crate::membership::add_voter;
use crate::support::marks::once;
use crate::support::{Cluster, REGIONS, SHORT_LEASES};

/// Steps (name, needs, region) that are not idempotent. Each writes a line, and ends when the test releases `go-NAME`.
fn chain(cluster: &Cluster, steps: [(&str, &str, &str); 4]) -> String {
    let steps = steps.map(|(name, needs, region)| {
        let (witness, gate) = (cluster.file(name), cluster.file(&format!("go-{name}")));
        let wait = format!("until [ -e {gate} ]; do sleep 0.05; done");
        once(name, needs, region, &format!("echo \"$BATON_RUN $BATON_TOKEN\" >> {witness}; {wait}"))
    });
    cluster.plan("chain", &format!("  steps:\n{}", steps.concat()))
}

fn assert_each_ran_once(cluster: &Cluster, run: &str, names: &[&str]) {
    let run = format!("{run} ");
    for name in names {
        let lines = cluster.witness(name);
        let of_run = lines.iter().filter(|line| line.starts_with(&run)).count();
        assert_eq!(of_run, 1, "{name} was done more than once: {lines:?}");
    }
}

#[test]
fn what_was_done_after_the_backup_is_not_done_again() {
    let mut cluster = Cluster::start(&REGIONS, SHORT_LEASES);
    let steps =
        [("held", "", "east"), ("told", "", "west"), ("after", "told", "north"), ("last", "after", "west")];
    let plan = chain(&cluster, steps);
    let run = cluster.run(&plan);
    cluster.wait_for_witness("held");
    cluster.wait_for_witness("told");
    let backup = cluster.file("backup");
    let written = cluster.json(&["cluster", "backup", &backup]);
    assert!(written["revision"].as_u64().is_some_and(|at| at > 0) && written["active"] == 1, "{written}");

    // All of this is lost: one step ends, the next is done, the last is under way; and another run has begun.
    cluster.release("go-told");
    cluster.wait_for_witness("after");
    cluster.release("go-after");
    cluster.wait_for_witness("last");
    let lost = cluster.run(&plan);
    (1..=3).for_each(|id| cluster.kill_server(id));

    let (folder, address) = (cluster.path("restored"), cluster.address(1).to_owned());
    let folder_text = folder.display().to_string();
    let target =
        ["--data-dir", &folder_text, "--id", "1", "--region", "east", "--address", &address, "-o", "json"];
    let made = cluster.baton(&[&["cluster", "restore", &backup][..], &target].concat()).success().json();
    assert_eq!((&made["member"], &made["active"]), (&1.into(), &1.into()), "{made}");
    let again = cluster.baton(&[&["cluster", "restore", &backup][..], &target].concat()).with_code(7);
    assert!(again.stderr.contains("is not empty"), "{again:?}");
    cluster.start_server_alone(1, &folder);
    cluster.wait_until_ready();

    // How `told` and `after` ended, only the lost cluster knew: a person looks. The rest, the agents tell.
    let resolve = |name: &str| {
        cluster.wait_for_step(&run, name, "in_doubt");
        cluster.resolve(&run, name, "succeeded", "its line is there");
    };
    resolve("told");
    resolve("after");
    cluster.wait_for_step(&run, "last", "running");
    cluster.release("go-last");
    cluster.release("go-held");
    cluster.wait_for_run(&run, "succeeded");
    assert_each_ran_once(&cluster, &run, &["held", "told", "after", "last"]);
    let events = cluster.baton(&["run", "events", &run]).success().stdout;
    assert!(events.contains("restored from a backup") && events.contains("ALARM"), "{events}");

    // Names and tokens of the lost time are not given out again.
    let next = cluster.run(&plan);
    assert_ne!(next, lost);
    cluster.wait_for_run(&next, "succeeded");
    let tokens = cluster.tokens("held");
    assert!(tokens.is_sorted(), "{tokens:?}");

    // The others come back as new members.
    cluster.join_server(4, "west", 1);
    add_voter(&cluster, 4, "west");
    assert!(tokens.len() > 1);
}

/// Restores the backup into this folder, starts coordinator 1 on it, and returns the epoch.
pub(crate) fn restore_and_start(cluster: &mut Cluster, backup: &str, folder: &str) -> u64 {
    let (data, address) = (cluster.file(folder), cluster.address(1).to_owned());
    let target = ["--data-dir", &data, "--id", "1", "--region", "east", "--address", &address];
    let made = cluster.json(&[&["cluster", "restore", backup][..], &target].concat());
    let data = cluster.path(folder);
    cluster.start_server_alone(1, &data);
    cluster.wait_until_ready();
    made["epoch"].as_u64().expect("an epoch")
}

#[test]
fn a_second_restore_of_a_backup_keeps_the_agents_and_repeats_nothing() {
    let mut cluster = Cluster::start(&REGIONS, SHORT_LEASES);
    let plan =
        chain(&cluster, [("a", "", "east"), ("b", "a", "west"), ("c", "b", "north"), ("d", "c", "east")]);
    let run = cluster.run(&plan);
    cluster.wait_for_witness("a");
    let backup = cluster.file("backup");
    cluster.json(&["cluster", "backup", &backup]);
    (1..=3).for_each(|id| cluster.kill_server(id));

    // Under the first restore, one step ends, the next is done, and the third is under way.
    let first = restore_and_start(&mut cluster, &backup, "first");
    cluster.release("go-a");
    cluster.wait_for_witness("b");
    cluster.release("go-b");
    cluster.wait_for_witness("c");
    cluster.kill_server(1);

    assert!(restore_and_start(&mut cluster, &backup, "second") > first);
    for name in ["a", "b"] {
        cluster.wait_for_step(&run, name, "in_doubt");
        cluster.resolve(&run, name, "succeeded", "its line is there");
    }
    cluster.wait_for_step(&run, "c", "running");
    cluster.release("go-c");
    cluster.release("go-d");
    cluster.wait_for_run(&run, "succeeded");
    assert_each_ran_once(&cluster, &run, &["a", "b", "c", "d"]);
    let tokens = ["a", "b", "c", "d"].map(|name| cluster.tokens(name)[0]);
    assert!(tokens.is_sorted(), "{tokens:?}");

    // Agents do not go back, not even after a restart.
    cluster.kill_server(1);
    cluster.restart_agent("east-1", &[]);
    let data = cluster.path("first");
    cluster.start_server_alone(1, &data);
    cluster.wait_until("the refusal", || cluster.log("agent-east-1").contains("which was restored earlier"));
}

#[test]
fn a_new_cluster_is_forced_from_what_a_minority_has() {
    let mut cluster = Cluster::start(&REGIONS, SHORT_LEASES);
    let steps =
        [("here", "", "east"), ("there", "", "west"), ("gone", "", "north"), ("next", "here", "east")];
    let plan = chain(&cluster, steps);
    let run = cluster.run(&plan);
    let other = cluster.plan("other", "  steps: [{name: a, noop: {}}]\n");
    ["here", "there", "gone"].iter().for_each(|name| cluster.wait_for_witness(name));
    cluster.wait_until_caught_up(1);

    // Two coordinators and an agent are gone for good. What the third has is not written to any more.
    cluster.kill_server(2);
    cluster.kill_server(3);
    cluster.lose_host("north-1");
    // The outcome of this command is unknown: it may be in the survivor's log and take effect later.
    cluster.baton(&["run", "start", &other, "--timeout", "3s"]).with_code(5);
    cluster.release("go-there");

    let (old, new, address) = (cluster.data_dir("1"), cluster.path("forced"), cluster.address(1).to_owned());
    let [old, new_text] = [&old, &new].map(|folder| folder.display().to_string());
    let from = ["cluster", "restore", "--from-data-dir", &old, "--data-dir", &new_text];
    let force = [&from[..], &["--id", "1", "--region", "east", "--address", &address, "-o", "json"]].concat();
    cluster.baton(&force).fails_with(7, "in use");
    cluster.stop_server(1);
    // While another can be reached, it is not gone.
    cluster.start_server(2);
    cluster.wait_until("the other to listen", || TcpStream::connect(cluster.address(2)).is_ok());
    cluster.baton(&force).fails_with(7, "can still be reached");
    cluster.kill_server(2);
    let made = cluster.baton(&force).success().json();
    assert!(made["epoch"].as_u64().is_some_and(|epoch| epoch > 0), "{made}");
    cluster.start_server_alone(1, &new);
    cluster.leader();

    cluster.wait_for_step(&run, "there", "succeeded");
    cluster.wait_for_step(&run, "here", "running");
    cluster.wait_for_step(&run, "gone", "in_doubt");
    // A step that the lost agent may have run waits for an operator's decision. After that it no longer blocks the
    // others.
    cluster.release("go-here");
    cluster.wait_for_step(&run, "here", "succeeded");
    cluster.wait_until("it to say whom it waits for", || {
        let waits = cluster.step(&run, "next");
        waits["status"] == "waiting"
            && waits["reason"].as_str().is_some_and(|reason| reason.contains("north-1"))
    });
    cluster.baton(&["region", "declare-lost", "north", "--reason", "it burned"]).success();
    cluster.wait_for_witness("next");
    cluster.release("go-next");
    cluster.wait_for_step(&run, "next", "succeeded");
    let shown = cluster.show(&run);
    assert_ne!(shown["status"], "succeeded", "{shown}");
    cluster.resolve(&run, "gone", "succeeded", "seen");
    cluster.wait_for_run(&run, "succeeded");
    assert_each_ran_once(&cluster, &run, &["here", "there", "gone", "next"]);
}
