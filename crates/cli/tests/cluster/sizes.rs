//! No request ends a coordinator or changes the leader, however much text it asks for. Each coordinator may use 1 GiB.
//!
//! `BATON_TEST_SEED=N` tries other sizes.

use std::io::Write as _;
use std::net::TcpStream;
use std::process::Command;

use fastrand::Rng;

use crate::support::marks::assert_contains;
use crate::support::{Cluster, CommandOutput};

/// Long times, because the program is not optimised and shares its machine with other tests. So only a leader that
/// stands still for seconds is noticed.
const SETTINGS: &str = "heartbeat_ms = 1000\nelection_ms = [3000, 5000]\nlease_ms = 40000\nrenew_ms = 3000\n";

/// The keys of a step, with `TEXT` wherever references can stand.
const PLACES: [&str; 11] = [
    "approval: {message: TEXT}",
    "manual: {instructions: TEXT}",
    "region: east, idempotent: true, command: [echo, TEXT]",
    "region: east, idempotent: true, command: {run: ['true'], env: {LONG: TEXT}}",
    "region: east, idempotent: true, command: ['true'], undo: {idempotent: true, command: [echo, TEXT]}",
    "region: east, idempotent: true, http: {url: 'http://127.0.0.1:1/', method: POST, body: TEXT}",
    "region: east, noop: {}, locks: [TEXT]",
    "region: east, noop: {}, agent: TEXT",
    "region: TEXT, noop: {}",
    "plan: {name: child, params: {p: TEXT}}",
    "plan: {name: parent, params: {p: TEXT}}",
];

/// A cluster whose coordinators are limited in memory.
struct Capped {
    cluster: Cluster,
    term: u64,
    accepted: usize,
    refused: usize,
}

impl Capped {
    fn start() -> Capped {
        let mut cluster = Cluster::start(&[("east", "east")], SETTINGS);
        for id in 1..=3 {
            cluster.kill_server(id);
            let mut capped = Command::new("sh");
            capped.args(["-c", r#"ulimit -c 0 && ulimit -d 1048576 && exec "$@""#, "sh"]);
            cluster.start_server_via(id, capped);
        }
        cluster.wait_until_ready();
        (1..=3).for_each(|id| cluster.wait_until_caught_up(id));
        let term = cluster.json(&["cluster", "status"])["term"].as_u64().expect("a term");
        Capped { cluster, term, accepted: 0, refused: 0 }
    }

    /// Sends a request. Whatever the answer is, the cluster must be the same afterwards.
    fn send(&self, case: &str, arguments: &[&str]) -> CommandOutput {
        let output = self.cluster.baton(&[arguments, &["--timeout", "60s"]].concat());
        let what = format!("`{}` of {case}", arguments[..2].join(" "));
        for id in 1..=3 {
            assert!(
                !self.cluster.has_server_exited(id),
                "{what}: {}",
                self.cluster.log(&format!("server-{id}"))
            );
        }
        assert_eq!(self.cluster.json(&["cluster", "status"])["term"], self.term, "{what}");
        output
    }

    /// Registers, checks, starts, shows and cancels a plan, as far as that is accepted.
    fn try_plan(&mut self, case: &str, spec: &str) {
        let text = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: large}}\nspec:\n{spec}");
        let mut output = self.send(case, &["plan", "register", &self.cluster.write("large.yaml", &text)]);
        if output.code == 0 {
            self.send(case, &["ready", "large"]);
            output = self.send(case, &["run", "start", "large", "-o", "json"]);
        }
        if output.code != 0 {
            // A mistake in the plan would be refused too, and prove nothing.
            let said = output.stderr + &output.stdout;
            let names_limit =
                ["is the most", "at most", "the limit"].iter().any(|words| said.contains(words));
            assert!(names_limit, "{case}: {said:.2000}");
            self.refused += 1;
            return;
        }
        self.accepted += 1;
        let run = output.json()["run"].as_str().expect("an id").to_owned();
        if spec.contains("name: source") {
            let is_over = || self.send(case, &["run", "events", &run]).stdout.contains("step_succeeded");
            self.cluster.wait_until("the output", is_over);
        }
        let shown = self.send(case, &["run", "show", &run]);
        assert_eq!(shown.code, 0, "{case}: {}", shown.stderr);
        self.send(case, &["run", "cancel", &run, "--reason", "tried"]);
    }
}

/// The parameters `p`, a text of this length, and `list`.
fn params(length: usize, items: usize) -> String {
    let (text, list) =
        ("x".repeat(length), Vec::from_iter((0..items).map(|item| format!("i{item}"))).join(","));
    format!(
        "  params:\n    p: {{type: string, default: {text}}}\n    list: {{type: list, default: '{list}'}}\n"
    )
}

/// A plan that repeats a parameter or an output in this place, and what it is in words.
fn random_plan(rng: &mut Rng, place: &str) -> (String, String) {
    let mut pick = |values: &[usize]| values[rng.usize(..values.len())];
    let (length, repeats, items) = (pick(&[60, 16_000, 65_000]), pick(&[1, 50, 2000]), pick(&[1, 10, 100]));
    // In the file, the name of a lock has at most 200 characters.
    let repeats = if place.contains("locks") { repeats.min(7) } else { repeats };
    let is_output = rng.bool();
    let (reference, source, needs) = match is_output {
        true => {
            let write = r#"printf "k=%.16000s\n" "$BATON_PARAM_P" > "$BATON_OUTPUT""#;
            let source =
                format!("    - {{name: source, region: east, idempotent: true, command: '{write}'}}\n");
            ("${steps.source.outputs.k}", source, "source")
        }
        false => ("${params.p}", String::new(), ""),
    };
    let keys = place.replace("TEXT", &format!("'{}'", reference.repeat(repeats)));
    let step =
        format!("    - {{name: a, needs: [{needs}], forEach: {{items: '${{params.list}}'}}, {keys}}}\n");
    let case = format!("{place}, {items} times {repeats} times {reference} of {length} bytes");
    (case, format!("{}  steps:\n{source}{step}", params(length, items)))
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn no_request_ends_a_coordinator_or_changes_the_leader() {
    let seed = std::env::var("BATON_TEST_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let (mut rng, mut capped) = (Rng::with_seed(seed), Capped::start());
    let (small, many) = (params(1, 20), "${params.p}".repeat(5000));
    let child = format!("{small}  outputs: {{long: '{many}'}}\n  steps:\n    - {{name: a, noop: {{}}}}\n");
    capped.cluster.plan("child", &child);
    let each = "forEach: {items: '${params.list}'}, plan: {name: child, params: {p: '${params.p}'}}";
    capped.cluster.plan("parent", &format!("{small}  steps:\n    - {{name: a, {each}}}\n"));
    for place in PLACES {
        let (case, spec) = random_plan(&mut rng, place);
        capped.try_plan(&format!("seed {seed}: {case}"), &spec);
    }

    let (long, noop) = (params(65_000, 100), "  steps:\n    - {name: a, noop: {}}\n");
    let aliases: String =
        (0..9).map(|step| format!("    - {{name: b{step}, approval: {{message: *m}}}}\n")).collect();
    let doubling = format!("size([params.p]{}) > 0", ".map(x, x + x)".repeat(20));
    for (case, rest) in [
        ("aliases", format!("  steps:\n    - {{name: a, approval: {{message: &m '{many}'}}}}\n{aliases}")),
        ("a default", format!("    q: {{type: string, default: '{many}'}}\n{noop}")),
        ("the run's lock", format!("  locks: ['${{params.p}}']\n{noop}")),
        ("finally", format!("{noop}  finally:\n    - {{name: z, approval: {{message: '{many}'}}}}\n")),
        ("a condition", format!("  steps:\n    - {{name: a, noop: {{}}, when: '{doubling}'}}\n")),
        (
            "many conditions",
            "  steps:\n    - {name: a, wait: 1h, forEach: {items: '${params.list}', when: 'item == params.p'}}\n".into(),
        ),
    ] {
        capped.try_plan(case, &format!("{long}{rest}"));
    }
    assert!(capped.accepted >= 3 && capped.refused >= 3, "{} and {}", capped.accepted, capped.refused);

    let long = "x".repeat(100_000);
    let refused = capped.send("a long reason", &["run", "cancel", "large-1", "--reason", &long]);
    assert_contains(&refused.stderr, &["64 KiB is the most"]);
    let run = capped.cluster.run("child");
    capped.cluster.wait_for_run(&run, "succeeded");
}

/// Each of these requests is within its limits. Together they would fill the memory, and no snapshot could hold them.
#[test]
fn large_requests_one_after_the_other_end_no_coordinator() {
    let capped = Capped::start();
    let message = "${params.p}".repeat(240);
    let large =
        format!("{}  steps:\n    - {{name: a, approval: {{message: '{message}'}}}}\n", params(65_000, 1));
    capped.cluster.plan("large", &large);
    capped.cluster.plan("small", "  steps:\n    - {name: a, noop: {}}\n");
    let start =
        |id: u32| capped.send("a large run", &["run", "start", "large", "--request-id", &id.to_string()]);
    let refused = (0..100).map(start).find(|output| output.code != 0).expect("a refusal");
    assert_contains(&start(0).success().stdout, &["large-1"]);
    assert_contains(&refused.stderr, &["active runs would exceed the limit", "MiB; nothing was done"]);
    capped.send("a full cluster", &["cluster", "backup", &capped.cluster.file("backup")]).success();
    for run in 1..=6 {
        capped
            .send("a full cluster", &["run", "cancel", &format!("large-{run}"), "--reason", "full"])
            .success();
    }
    capped.cluster.wait_until("room for a run", || capped.send("room", &["run", "start", "small"]).code == 0);
}

#[test]
fn an_alert_with_the_longest_labels_is_accepted() {
    let cluster = Cluster::start(&[], SETTINGS);
    let labels: serde_json::Map<_, _> =
        (0..64).map(|label| (format!("l{label}"), "x".repeat(1024).into())).collect();
    let body = serde_json::json!({"alerts": [{"status": "firing", "labels": labels}]}).to_string();
    let mut stream = TcpStream::connect(cluster.address(cluster.leader())).unwrap();
    let head = "POST /signals/alertmanager HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/json";
    write!(stream, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
    let answer = std::io::read_to_string(stream).unwrap();
    assert!(answer.starts_with("HTTP/1.1 20"), "{answer}");
}
