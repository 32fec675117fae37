//! People practise a plan on agents that execute nothing.

use std::fs::{self, File};
use std::process::{Child, Command};

use crate::support::Cluster;
use crate::support::marks::assert_contains;

/// Ends a practice if its test fails.
struct Practice(Child);

impl Drop for Practice {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// Resolves the doubt of a card. Returns the exit code, and the log of the step followed by the report.
fn practise(cluster: &Cluster, card: &str, answer: &str) -> (Option<i32>, String) {
    let [report, talk] = ["md", "log"].map(|end| cluster.path(&format!("{card}-{answer}.{end}")));
    let mut command = Command::new(env!("CARGO_BIN_EXE_baton"));
    command.args(["plan", "practice", "shop", "--with", "ana", "--servers", &cluster.servers()]);
    command.args(["--card", &format!("db/promote={card}")]);
    command.stdout(File::create(&report).unwrap()).stderr(File::create(&talk).unwrap());
    let mut practice = Practice(command.spawn().unwrap());
    let servers = cluster.wait_for("the question", || {
        let talk = fs::read_to_string(&talk).ok()?;
        assert!(!talk.contains("error:"), "{talk}");
        let (before, _) = talk.split_once("needs a decision")?;
        Some(before.split_once("BATON_SERVERS=")?.1.lines().next()?.to_owned())
    });
    let log = cluster.baton_at(&servers, &["run", "logs", "shop-1", "db/promote"]).success().stdout;
    cluster
        .baton_at(&servers, &["run", "resolve", "shop-1", "db/promote", "--as", answer, "--reason", "log"])
        .success();
    let status = cluster.wait_for("the end of the practice", || practice.0.try_wait().unwrap());
    (status.code(), log + &fs::read_to_string(report).unwrap())
}

#[test]
fn a_wrong_answer_is_harm_and_nothing_is_executed() {
    let cluster = Cluster::start(&[("west-1", "west")], "");
    let effects = cluster.file("effects");
    let work = format!("region: west, command: 'echo x >>{effects}; echo lag=0 >>$BATON_OUTPUT'");
    cluster.plan("db", &format!("  steps: [{{name: promote, idempotent: false, {work}}}]"));
    let spec = format!(
        "  steps:
    - {{name: look, idempotent: true, {work}}}
    - {{name: fresh, needs: [look], gate: steps.look.outputs.lag == '0'}}
    - {{name: db, needs: [fresh], plan: {{name: db}}}}
  finally: [{{name: tell, idempotent: true, {work}}}]"
    );
    let plan = cluster.plan("shop", &spec);
    cluster.baton(&["plan", "practice", &plan]).fails_with(2, "--output look.lag=VALUE");
    cluster.run_to_end(&plan, 0);
    let count = || fs::read_to_string(&effects).unwrap().lines().count();
    cluster.wait_until("finally", || count() == 3);
    for (card, answer, code, texts) in [
        ("happened", "retry", 8, ["applied the change", "db/promote took effect twice"]),
        ("happened", "failed", 8, ["applied the change", "but it took effect"]),
        ("not-happened", "succeeded", 8, ["never reached", "resolved as succeeded, but"]),
        ("not-happened", "retry", 0, ["| result | no harm |", "| people | ana |"]),
    ] {
        let (exit, text) = practise(&cluster, card, answer);
        assert_contains(&text, &texts);
        assert_eq!(exit, Some(code), "{text}");
    }
    assert_eq!((count(), cluster.try_show("shop-2")), (3, None));
}
