//! systemd, Terraform, Ansible and Chef.

use std::fs;
use std::process::Command;

use baton_api::Outcome;

use super::Part;
use crate::assert_report::AssertReport;
use crate::bench::{Bench, write_with_mode};
use crate::offline::rerun_offline;
use crate::targets::server::find_program;

#[tokio::test(flavor = "multi_thread")]
async fn a_unit_is_restarted_and_checked() {
    let bench = Bench::start().await;
    let answers = "case $1 in restart) [ \"$3\" = good.service ] ;; is-active) [ \"$4\" = good.service ] || exit 3 ;; esac";
    for (unit, outcome) in [("good.service", Outcome::Succeeded), ("bad.service", Outcome::Failed)] {
        let step = bench.step("systemd-restart", &[("unit", unit)]).with_stub("systemctl", answers);
        step.assert_outcomes(&[(Part::Do, outcome), (Part::Probe, outcome)]).await;
    }
    assert_eq!(bench.lines("asked")[0], "systemctl restart -- good.service");
}

/// A controller that does not answer proves nothing about its machine.
#[tokio::test(flavor = "multi_thread")]
async fn machines_are_off_once_every_controller_says_so() {
    let bench = Bench::start().await;
    // Some controllers refuse to turn off a machine that is off.
    let answers = "case \"$4 $*\" in silent*status) exit 1 ;; hot*status) echo 'Chassis Power is on' ;; *status) echo 'Chassis \
                   Power is off' ;; cold*off) echo 'Command not supported in present state' >&2; exit 1 ;; esac";
    let probes = [
        ("cold-1,cold-2", Outcome::Succeeded),
        ("cold-1,hot", Outcome::Failed),
        ("cold-1,silent", Outcome::Unknown),
    ];
    for (controllers, outcome) in probes {
        let with = [("controllers", controllers), ("user", "admin")];
        let off = bench.step("ipmi-machines-off", &with).with_stub("ipmitool", answers);
        off.probe().await.assert_outcome(outcome);
        // The step ends at its first pause.
        let report = off.with_stub("sleep", "kill $PPID").run().await;
        assert_eq!(report.outcome() == Outcome::Succeeded, outcome == Outcome::Succeeded, "{report:?}");
    }
    assert!(bench.lines("asked").contains(&"sleep 1".into()), "a machine that is on is waited for");
}

/// Such a unit is inactive as soon as it is done.
#[tokio::test(flavor = "multi_thread")]
async fn a_oneshot_unit_counts_as_restarted() {
    let bench = Bench::start().await;
    let answers = "case $1 in is-active) exit 3 ;; show) printf 'Type=oneshot\\nResult=%s\\n' ${RESULT:-success} ;; esac";
    let mut step = bench.step("systemd-restart", &[("unit", "load.service")]).with_stub("systemctl", answers);
    step.run().await.assert_success();
    step.probe().await.assert_outcome(Outcome::Unknown);
    step.environment.insert("RESULT".into(), "exit-code".into());
    step.run().await.assert_outcome(Outcome::Failed);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_saved_terraform_plan_is_applied_once() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(terraform) = find_program("terraform", &["/usr/local/bin/terraform", "/usr/bin/terraform"])
    else {
        return;
    };
    let dir = bench.path("infrastructure");
    fs::create_dir(&dir).unwrap();
    fs::write(dir.join("main.tf"), "resource \"terraform_data\" \"a\" {\n  input = \"west\"\n}\n").unwrap();
    let run = |arguments: &[&str]| {
        let mut command = Command::new(&terraform);
        command.env("CHECKPOINT_DISABLE", "1");
        let ran = command.arg(format!("-chdir={}", dir.display())).args(arguments).output().unwrap();
        assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    };
    run(&["init", "-input=false"]);
    run(&["plan", "-input=false", "-out=saved"]);
    let dir = dir.display().to_string();
    let mut apply = bench
        .step("terraform-apply", &[("dir", &dir), ("plan", "saved")])
        .with_variable("CHECKPOINT_DISABLE", "1");
    let before = apply.probe().await;
    assert_eq!(before.outcome(), Outcome::Unknown, "nobody has applied it: {before:?}");
    apply.run().await.assert_success();
    apply.probe().await.assert_success();
    apply.run().await.assert_outcome(Outcome::Failed).assert_stderr_has("stale");
    // A different plan under the same name, which a plain `terraform plan` does not know.
    run(&["plan", "-input=false", "-out=saved", "-replace=terraform_data.a"]);
    let other = apply.probe().await;
    assert_eq!(other.outcome(), Outcome::Unknown, "nothing says that it was applied: {other:?}");
    apply.values.insert("plan".into(), "/nonexistent".into());
    apply.run().await.assert_failure(75);
}

/// Writes Ansible's files, with the hosts `near` and `far`. `far` cannot be reached.
fn write_ansible_files(bench: &Bench) {
    write_with_mode(&bench.path("ssh"), "#!/bin/sh\nexit 255\n", 0o755);
    let (folder, ssh) = (bench.path_text(""), bench.path_text("ssh"));
    let near =
        "near ansible_connection=local ansible_pipelining=true ansible_python_interpreter=/usr/bin/python3\n";
    bench.write("near", near);
    bench.write("both", &format!("{near}far ansible_connection=ssh ansible_ssh_executable={ssh}\n"));
    let play = |tasks: &str| {
        format!(
            "- hosts: all\n  gather_facts: false\n  tasks:\n\
             \x20   - ansible.builtin.copy: {{content: moved, dest: \"{folder}/moved\"}}\n{tasks}"
        )
    };
    bench.write("good.yaml", &play(""));
    bench.write("fails.yaml", &play("    - ansible.builtin.fail: {msg: no}\n"));
    bench.write("broken.yaml", "foo: [\n");
    bench.write("in-the-middle.yaml", &play("    - ansible.builtin.include_tasks: broken.yaml\n"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn changes_of_ansible_are_counted_and_the_causes_of_exit_4_are_distinguished() {
    let bench = Bench::start().await;
    let Some(_) = find_program("ansible", &["/usr/bin/ansible-playbook"]) else { return };
    write_ansible_files(&bench);
    let nothing = "cannot be read\n";
    // The playbook and the inventory, then the exit code, the counts of changed and unreachable hosts, and the end of
    // the output.
    let table = [
        ("good.yaml", "near", 0, Some(["1", "0"]), ""),
        ("good.yaml", "near", 0, Some(["0", "0"]), ""),
        ("good.yaml", "both", 4, Some(["0", "1"]), ""),
        ("fails.yaml", "near", 2, Some(["0", "0"]), ""),
        ("broken.yaml", "near", 75, None, nothing),
        ("missing.yaml", "near", 75, None, nothing),
        ("good.yaml", "missing", 75, None, "no host was found\n"),
        ("in-the-middle.yaml", "near", 4, None, ""),
    ];
    for (playbook, inventory, code, counted, reply) in table {
        let [playbook, inventory] = [playbook, inventory].map(|name| bench.path_text(name));
        let step = bench.step("ansible-playbook", &[("playbook", &playbook), ("inventory", &inventory)]);
        let report = step.with_path().with_variable("HOME", &bench.path_text("home")).run().await;
        assert_eq!(report.exit_code, Some(code), "{playbook}: {report:?}");
        let output = |key: &str| report.outputs.get(key).map(String::as_str);
        let counted = counted.map_or([None; 2], |counted| counted.map(Some));
        assert_eq!([output("changed"), output("unreachable")], counted, "{playbook}: {report:?}");
        assert!(report.stderr.ends_with(reply), "{playbook}: {report:?}");
    }
    assert_eq!(bench.lines("moved"), ["moved"]);
}

/// The answer is Chef Infra Client 18's.
#[tokio::test(flavor = "multi_thread")]
async fn what_chef_changed_is_counted() {
    let bench = Bench::start().await;
    let answers =
        "echo \"$SAID\"; echo 'Infra Phase complete, 3/17 resources updated in 04 seconds'; exit ${CHEF:-0}";
    let with = [("run-list", "recipe[shop::standby]")];
    let mut step = bench.step("chef-converge", &with).with_stub("chef-client", answers);
    step.run().await.assert_success().assert_output("updated", "3");
    step.environment.insert("CHEF".into(), "37".into());
    assert_eq!(step.run().await.exit_code, Some(37));
    // A restart at the end of the run comes after all of it, one in its middle does not.
    step.environment.insert("CHEF".into(), "35".into());
    step.environment.insert("SAID".into(), "- request a system reboot to occur if the run succeeds".into());
    let through = step.run().await;
    assert_eq!((through.exit_code, through.outputs["restarts"].as_str()), (Some(0), "true"), "{through:?}");
    step.environment.insert("SAID".into(), "- rebooting the system immediately".into());
    assert_eq!(step.run().await.exit_code, Some(35));
}

/// The answers are RMAN's of Oracle 19.
#[tokio::test(flavor = "multi_thread")]
async fn rman_is_judged_by_its_text() {
    let bench = Bench::start().await;
    let answers = "cat > $D/script; cat $D/said; exit $(cat $D/code)";
    let failed = "RMAN-00571: ====\nRMAN-03002: failure of restore command\nRMAN-06026: some targets not found - aborting restore\n";
    let unread = "RMAN-00571: ====\nRMAN-00569: === ERROR MESSAGE STACK FOLLOWS ===\nRMAN-01009: syntax error\nRMAN-06026: x\n";
    for (reply, code, outcome) in [
        ("Finished recover at 21-NOV-26\n", "0", Outcome::Succeeded),
        (failed, "1", Outcome::Failed),
        (failed, "0", Outcome::Failed),
        (unread, "0", Outcome::Failed),
    ] {
        bench.write("said", reply);
        bench.write("code", code);
        let step = bench.step("rman-restore", &[("until", "SCN 42")]).with_stub("rman", answers);
        let report = step.run().await;
        report.assert_outcome(outcome);
        assert!(outcome == Outcome::Succeeded || report.stderr.starts_with("RMAN-06026"), "{report:?}");
    }
    let script = ["RUN {", "  SET UNTIL SCN 42;", "  RESTORE DATABASE;", "  RECOVER DATABASE;", "}"];
    assert_eq!(bench.lines("script"), script);
    let with = [("channels", "2"), ("device", "SBT PARMS 'ENV=(POOL=shop)'")];
    let channels = bench.step("rman-restore", &with).with_stub("rman", answers);
    channels.run().await;
    let tape = |name| format!("  ALLOCATE CHANNEL {name} DEVICE TYPE SBT PARMS 'ENV=(POOL=shop)';");
    assert_eq!(bench.lines("script")[1..3], [tape("c1"), tape("c2")]);
}

/// The answers are RabbitMQ's of release 3.10.
#[tokio::test(flavor = "multi_thread")]
async fn publishers_are_stopped_until_queues_are_empty() {
    let bench = Bench::start().await;
    let answers = r#"case "$*" in
  *status*) printf '{"vm_memory_high_watermark_setting":{"%s":%s},"x":1}' $(cat "$D/limit") ;;
  *set_vm*absolute*) echo "absolute $4" > "$D/limit" ;;
  *set_vm*) echo "relative $3" > "$D/limit" ;;
  *list_queues*) printf '3\torders\n0\tmail box\n' ;;
  *eval*) echo '{ok,{absolute,"1GiB"}}' ;;
esac"#;
    for (limit, before) in [("relative 0.6", "0.6"), ("absolute 1024", "absolute 1024")] {
        bench.write("limit", limit);
        let drain = bench.step("rabbitmq-drain", &[]).with_stub("rabbitmqctl", answers);
        drain.probe().await.assert_outcome(Outcome::Failed);
        drain.run().await.assert_success().assert_output("before", before);
        drain.probe().await.assert_success();
        drain.undo().await.assert_success();
        assert_eq!(bench.lines("limit"), [limit]);
    }
    // If the node's limit is 0 already, the configured limit is the best guess.
    let drain = || bench.step("rabbitmq-drain", &[]).with_stub("rabbitmqctl", answers);
    bench.write("limit", "relative 0.0");
    drain().run().await.assert_output("before", "absolute 1GiB");
    // This undo has no outputs to go by.
    drain().undo().await.assert_success();
    assert_eq!(bench.lines("limit"), ["absolute 1GiB"]);
    let with = [("max", "3"), ("poll", "0")];
    let depth = bench.step("rabbitmq-depth", &with).with_stub("rabbitmqctl", answers).run().await;
    depth.assert_output("queues", "2").assert_output("messages", "3");
    let with = [("queues", "nobody"), ("poll", "0")];
    let none = bench.step("rabbitmq-depth", &with).with_stub("rabbitmqctl", answers).run().await;
    assert_eq!(none.exit_code, Some(3), "{none:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_step_that_writes_a_file_restores_what_it_found() {
    let bench = Bench::start().await;
    bench.write("motd", "open");
    let steps =
        [("warn", "closing"), ("shop/close[1]", "closed"), ("again", "closed")].map(|(name, text)| {
            let step = bench.step("write-file", &[("path", &bench.path_text("motd")), ("text", text)]);
            step.with_variable("BATON_STEP", name).with_variable("BATON_ATTEMPT", "1")
        });
    for step in &steps {
        step.run().await.assert_success();
    }
    for (step, found) in steps.iter().rev().zip(["closed", "closing", "open"]) {
        step.undo().await.assert_success();
        assert_eq!(bench.lines("motd"), [found]);
    }
}
