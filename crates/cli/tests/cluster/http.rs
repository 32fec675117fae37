//! The HTTP interface, as curl sees it on the ports of coordinators and consoles.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::support::{Cluster, STABLE_LEADER};

const APPROVAL_SPEC: &str = "  params: {to: {type: region, default: west}}\n  steps:\n    - {name: ok, approval: {message: go?, roles: [dba]}}\n";
const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../cluster/http");

#[derive(Debug)]
struct Reply {
    status: u16,
    /// Of all responses, in lower case.
    headers: String,
    body: Value,
}

impl Reply {
    #[track_caller]
    fn expect(self, status: u16) -> Value {
        assert_eq!(self.status, status, "{self:?}");
        let kind = if status < 300 { "application/json" } else { "application/problem+json" };
        assert!(self.headers.contains(kind), "{self:?}");
        self.body
    }
}

/// Sends requests with curl.
#[derive(Clone)]
struct Curl {
    url: String,
    flags: Vec<String>,
}

impl Curl {
    fn plain(address: &str) -> Curl {
        Curl { url: format!("http://{address}"), flags: Vec::new() }
    }

    /// To a coordinator, with the certificate of `name`, or without one if it is empty.
    fn secured(cluster: &Cluster, id: u64, name: &str) -> Curl {
        let file = |name: &str, file: &str| format!("{}/{file}", cluster.certs_of(name));
        let curl = Curl { url: format!("https://{}", cluster.address(id)), flags: Vec::new() };
        let curl = curl.with(&["--cacert", &file("admin", "ca.pem")]);
        match name {
            "" => curl,
            _ => curl.with(&["--cert", &file(name, "cert.pem"), "--key", &file(name, "key.pem")]),
        }
    }

    fn with(&self, flags: &[&str]) -> Curl {
        let mut curl = self.clone();
        curl.flags.extend(flags.iter().map(|flag| (*flag).to_owned()));
        curl
    }

    /// The headers and the body of the answer to a request for any path.
    fn send(&self, path: &str) -> String {
        let mut curl = Command::new("curl");
        curl.args(["--disable", "--silent", "--show-error", "--include", "--noproxy", "*"]).args(&self.flags);
        let output = curl.arg(format!("{}{path}", self.url)).output().expect("curl runs");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).expect("UTF-8")
    }

    fn get(&self, path: &str) -> Reply {
        let text = self.send(&format!("/api/v1{path}"));
        let (headers, body) = text.rsplit_once("\r\n\r\n").expect("a response");
        let last = headers.rsplit("\r\n\r\n").next().and_then(|head| head.split(' ').nth(1));
        Reply {
            status: last.and_then(|status| status.parse().ok()).expect("a status"),
            headers: headers.to_lowercase(),
            body: serde_json::from_str(body).unwrap_or_else(|error| panic!("{error}: {text}")),
        }
    }

    fn post(&self, path: &str, body: &Value) -> Reply {
        self.with(&["--header", "Content-Type: application/json", "--data-raw", &body.to_string()]).get(path)
    }
}

/// A server that prints its address, and ends with the test.
pub(crate) struct Server(Child);

impl Server {
    pub(crate) fn start(command: &mut Command) -> (Server, String) {
        let mut server =
            Server(command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the server starts"));
        let mut line = String::new();
        let mut output = BufReader::new(server.0.stdout.take().expect("its output"));
        output.read_line(&mut line).expect("its address");
        (server, line.trim().to_owned())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn are_installed(programs: &[&str]) -> bool {
    let missing = programs.iter().find(|program| Command::new(program).arg("--version").output().is_err());
    missing.inspect(|program| crate::skip::skip(&format!("{program} is not installed"))).is_none()
}

fn follower(cluster: &Cluster) -> u64 {
    cluster.leader() % 3 + 1
}

/// A cluster with the plan `shop`, the viewer ana, the approver dan and the operator ci.
fn secured(flags: &[&str]) -> Cluster {
    let cluster = Cluster::start_secured(STABLE_LEADER, flags);
    cluster.plan("shop", APPROVAL_SPEC);
    cluster.invite("ana", &["--person", "ana", "--role", "viewer"]).success();
    cluster.invite("dan", &["--person", "dan", "--role", "dba"]).success();
    cluster.invite("ci", &["--program", "ci", "--role", "operator"]).success();
    (1..=3).for_each(|id| cluster.wait_until_caught_up(id));
    cluster
}

/// The JSON without what changes from one moment to the next.
fn without_volatile_fields(mut json: Value) -> Value {
    json.as_object_mut().expect("an object").remove("revision");
    json
}

#[test]
fn every_port_answers_with_the_json_of_the_commands_and_a_key_counts_once() {
    if !are_installed(&["curl"]) {
        return;
    }
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = Curl::plain(&cluster.enable_console(1));
    let greeting = "    - {name: greet, needs: [ok], region: west, idempotent: true, command: echo hello}\n";
    cluster.plan("shop", &format!("{APPROVAL_SPEC}{greeting}"));
    let leader = Curl::plain(cluster.address(cluster.leader()));
    let follower = Curl::plain(cluster.address(follower(&cluster)));
    let start = json!({"plan": "shop", "operator": "ana"});
    let keyed = |port: &Curl, body| port.with(&["--header", "Idempotency-Key: job 7"]).post("/runs", body);
    for port in [&follower, &leader, &console] {
        let started = keyed(port, &start);
        assert!(started.headers.contains("location: /api/v1/runs/shop-1"), "{started:?}");
        assert_eq!(started.expect(201), json!({"run": "shop-1"}));
    }
    let drill = json!({"plan": "shop", "drill": true});
    for port in [&follower, &leader, &console] {
        assert_eq!(keyed(port, &drill).expect(422)["code"], "refused");
    }
    let keyed = follower.with(&["--header", "Idempotency-Key: job 8"]);
    keyed.post("/runs/shop-1/decisions", &json!({"decision": "pause"})).expect(200);
    keyed.post("/runs/shop-1/decisions", &json!({"decision": "cancel"})).expect(422);
    cluster.baton(&["run", "resume", "shop-1"]).success();

    cluster.wait_for_step("shop-1", "ok", "awaiting_approval");
    let run = follower.get("/runs/shop-1").expect(200);
    assert_eq!(run["operator"], "ana");
    let offered = &run["steps"][0]["doubt"]["choices"][0]["decision"];
    let decide = |roles: &[&str]| {
        follower.post("/runs/shop-1/decisions", &json!({"decision": offered, "step": "ok", "roles": roles}))
    };
    assert_eq!(decide(&[]).expect(409)["command"], "baton run show shop-1");
    assert_eq!(decide(&["dba"]).expect(200)["step_status"], "succeeded");
    cluster.wait_for_run("shop-1", "succeeded");

    for (path, command) in [
        ("/runs", "run list"),
        ("/runs?status=failed&plan=shop", "run list --status failed --plan shop"),
        ("/runs/shop-1", "run show shop-1"),
        ("/runs/shop-1/events?after=1&limit=2", "run events shop-1 --after 1 --limit 2"),
        ("/runs/shop-1/logs?step=greet", "run logs shop-1 greet"),
        ("/runs/shop-1/report", "run report shop-1"),
        ("/datasets", "data list"),
        ("/plans", "plan list"),
        ("/ready", "ready"),
        ("/regions", "region list"),
    ] {
        let arguments: Vec<_> = command.split(' ').chain(["-o", "json"]).collect();
        let print = || without_volatile_fields(cluster.baton(&arguments).success().json());
        let mut printed = print();
        for port in [&follower, &leader, &console] {
            // A new leader records a second later who hears each region, which can fall between two reads.
            let served = cluster.wait_for(&format!("{path} to stop changing"), || {
                let served = without_volatile_fields(port.get(path).expect(200));
                let before = std::mem::replace(&mut printed, print());
                (before == printed).then_some(served)
            });
            assert_eq!(served, printed, "{}{path}", port.url);
        }
    }
    assert_eq!(follower.get("/cluster").expect(200)["members"].as_array().map(Vec::len), Some(3));
    assert_eq!(console.get("/openapi.json").expect(200), leader.get("/openapi.json").expect(200));

    let param = &follower.get("/plans/shop").expect(200)["params"][0];
    assert_eq!([&param["name"], &param["type"], &param["default"]], ["to", "region", "west"]);
    for path in ["/plans/shop?plan_version=2", "/datasets/orders", "/runs/shop-1/logs?step=gret"] {
        follower.get(path).expect(404);
    }
    let missing = follower.get("/runs/shop-9").expect(404);
    assert_eq!((&missing["code"], &missing["command"]), (&json!("not_found"), &json!("baton run list")));
    let unknown = leader.post("/runs", &json!({"plan": "shop", "params": {"too": "west"}})).expect(422);
    assert_eq!(unknown["command"], "baton plan show shop");
    let nowhere = leader.post("/runs", &json!({"plan": "shop", "params": {"to": "wset"}})).expect(409);
    assert!(nowhere["detail"].to_string().contains("`new_regions`"), "{nowhere}");
    for port in [&leader, &console] {
        port.with(&["--header", "Origin: http://other.example"]).post("/runs", &start).expect(403);
    }
    assert_eq!(leader.get("/runs").expect(200)["runs"].as_array().map(Vec::len), Some(1));
}

#[test]
fn a_check_knows_the_templates_of_the_cluster_and_reports_as_the_command() {
    if !are_installed(&["curl"]) {
        return;
    }
    let cluster = Cluster::start(&[], "");
    let template = "apiVersion: baton/v1\nkind: StepTemplate\nmetadata: {name: greet}\nspec:\n  idempotent: true\n  command: 'true'\n";
    cluster.register("plan", "greet", template);
    cluster.plan("shop", "  steps:\n    - {name: a, region: west, uses: greet}\n");
    let file = cluster.file("shop.yaml");
    let printed = || {
        let printed = cluster.baton(&["plan", "check", &file, "-o", "json"]).stdout;
        serde_json::from_str::<Value>(&printed.replace(&file, "shop")).expect("JSON")
    };
    let port = Curl::plain(cluster.address(1));
    let registered = port.post("/plans/shop/check", &json!({})).expect(200);
    let checked = &registered["files"][0];
    assert!(checked["valid"] == true && checked["findings"] != 0, "{registered}");
    assert_eq!(registered, printed());

    let source = std::fs::read_to_string(&file).expect("the plan").replace("greet", "gret");
    std::fs::write(&file, &source).expect("the plan");
    let changed = port.post("/plans/shop/check", &json!({"source": source})).expect(200);
    assert_eq!(changed["files"][0]["valid"], false);
    assert_eq!(changed, printed());
    port.post("/plans/other/check", &json!({})).expect(404);
}

#[test]
fn certificates_decide_about_roles_and_a_follower_redirects() {
    if !are_installed(&["curl"]) {
        return;
    }
    let cluster = secured(&[]);
    let (leader, follower) = (cluster.leader(), follower(&cluster));
    let as_ = |name| Curl::secured(&cluster, follower, name).with(&["--location"]);
    let start = json!({"plan": "shop", "operator": "kim", "roles": ["admin"]});

    assert_eq!(as_("").get("/runs").expect(403)["command"], "baton login INVITATION");
    as_("").get("/openapi.json").expect(200);
    let refused = as_("ana").post("/runs", &start).expect(403)["detail"].to_string();
    assert!(refused.contains("baton access grant --person ana --role operator"), "{refused}");

    let direct = Curl::secured(&cluster, follower, "ci");
    let redirected = direct.post("/runs", &start);
    let location = format!("location: https://{}/api/v1/runs\r", cluster.address(leader));
    assert!(redirected.headers.contains(&location), "{redirected:?}");
    redirected.expect(307);
    assert_eq!(direct.get("/runs?stale=true").expect(200)["runs"], json!([]));
    assert_eq!(direct.get("/cluster").expect(200)["answered_by"], follower);
    as_("ci").post("/runs", &start).expect(201);
    cluster.wait_for_step("shop-1", "ok", "awaiting_approval");
    assert_eq!(as_("ana").get("/runs/shop-1").expect(200)["operator"], "program/ci");

    let approval = json!({"decision": "approve", "step": "ok", "operator": "kim", "roles": ["dba"]});
    as_("ana").post("/runs/shop-1/decisions", &approval).expect(403);
    as_("ci").post("/runs/shop-1/decisions", &approval).expect(403);
    // The console of a person acts as that person, and only for whoever has its key.
    let mut console = Command::new(env!("CARGO_BIN_EXE_baton"));
    let (_console, url) = Server::start(console.arg("console").env("BATON_CERTS", cluster.certs_of("dan")));
    let (address, key) = url.trim_start_matches("http://").split_once("/?key=").expect("a key");
    let bearer =
        |key: &str| Curl::plain(address).with(&["--header", &format!("Authorization: Bearer {key}")]);
    Curl::plain(address).get("/runs").expect(401);
    bearer("wrong").post("/runs/shop-1/decisions", &approval).expect(401);
    bearer(key).post("/runs", &start).expect(403);
    let approved = bearer(key).post("/runs/shop-1/decisions", &approval).expect(200);
    assert_eq!(approved["approval"]["approved_by"], json!(["dan"]));

    cluster.wait_until("the refusal in the audit", || {
        cluster.baton(&["audit", "export"]).stdout.contains(r#""who":"ana","roles":[],"what":"was refused""#)
    });
    cluster.baton(&["cert", "revoke", "person/ana"]).success();
    as_("ana").get("/runs").expect(403);
    as_("ana").post("/plans/shop/check", &json!({"source": ""})).expect(403);
}

#[test]
fn a_redirect_reaches_a_coordinator_that_has_moved() {
    if !are_installed(&["curl"]) {
        return;
    }
    let mut cluster = Cluster::start_secured("", &[]);
    cluster.stop_server(3);
    cluster.move_server(3, "north");
    cluster.start_server(3);
    let certificate = || std::fs::read(cluster.path("certs/3/cert.pem")).expect("its certificate");
    let before = certificate();
    let add = ["cluster", "add", "--id", "3", "--region", "north", "--address", cluster.address(3)];
    cluster.wait_until("it to be found", || cluster.baton(&add).code == 0);
    cluster.wait_until("a new certificate", || certificate() != before);
    cluster.baton(&["cert", "renew", &cluster.certs_of("3")]).success();
    cluster
        .wait_until("it to lead", || cluster.baton(&["cluster", "transfer-leader", "--to", "3"]).code == 0);
    Curl::secured(&cluster, 1, "admin").with(&["--location"]).get("/regions").expect(200);
}

#[test]
fn requests_at_a_leader_that_is_replaced_reach_the_new_one_and_count_once() {
    if !are_installed(&["curl"]) {
        return;
    }
    assert!((0..3).any(|_| replace_the_leader_under_requests()), "the requests reach no leader");
}

/// False if a request has given up, because a busy machine has kept the old leader frozen beyond the request's deadline.
fn replace_the_leader_under_requests() -> bool {
    let cluster = Cluster::start_secured("", &["--plain", "accept"]);
    cluster.plan("shop", APPROVAL_SPEC);
    let old = cluster.leader();
    let others = [old % 3 + 1, (old + 1) % 3 + 1];
    let ports = [Curl::secured(&cluster, old, "admin"), Curl::plain(cluster.address(old))];
    let alert = r#"{"alerts": [{"status": "firing", "labels": {"alertname": "Down"}, "startsAt": "2026-01-01T00:00:00Z"}]}"#;
    let requests = [
        ("/api/v1/regions", None, " 200"),
        ("/api/v1/runs", Some(r#"{"plan": "shop"}"#), " 201"),
        ("/signals/alertmanager", Some(alert), " 200"),
    ];
    // Without its followers, the leader can answer nothing.
    others.iter().for_each(|id| cluster.signal_server(*id, Signal::STOP));
    let is_in_time = std::thread::scope(|scope| {
        let (mut traces, mut senders) = (Vec::new(), Vec::new());
        for (port, (path, body, status)) in ports.iter().flat_map(|port| requests.map(|one| (port, one))) {
            let trace = cluster.file(&format!("trace-{}", traces.len()));
            let mut curl = port.with(&["--location", "--trace-ascii", &trace]);
            if let Some(body) = body {
                curl = curl.with(&["--header", "Content-Type: application/json", "--data-raw", body]);
            }
            traces.push(trace);
            senders.push(scope.spawn(move || {
                let answer = curl.send(path);
                let last = answer.lines().rfind(|line| line.starts_with("HTTP/")).unwrap_or_default();
                let is_late = last.contains(" 503") && answer.contains("could act within 10.0 s");
                assert!(is_late || last.contains(status), "{}{path}: {answer}", curl.url);
                !is_late
            }));
        }
        let is_sent = |trace| std::fs::read_to_string(trace).is_ok_and(|text| text.contains("Send header"));
        cluster.wait_until("all requests to be sent", || traces.iter().all(is_sent));
        cluster.signal_server(old, Signal::STOP);
        others.iter().for_each(|id| cluster.signal_server(*id, Signal::CONT));
        let servers = others.map(|id| cluster.address(id)).join(",");
        cluster.wait_until("another leader", || cluster.baton_at(&servers, &["plan", "list"]).code == 0);
        cluster.signal_server(old, Signal::CONT);
        senders.into_iter().all(|sender| sender.join().unwrap())
    });
    if is_in_time {
        assert_eq!(cluster.baton(&["run", "list", "-o", "name"]).success().stdout, "shop-2\nshop-1\n");
    }
    is_in_time
}

#[test]
fn a_follower_with_a_certificate_passes_on_a_plain_request_without_it() {
    if !are_installed(&["curl"]) {
        return;
    }
    // With the follower's certificate, the leader would refuse these requests.
    let cluster = secured(&["--plain", "accept"]);
    let follower = Curl::plain(cluster.address(follower(&cluster)));
    follower.post("/runs", &json!({"plan": "shop"})).expect(201);
    assert_eq!(follower.get("/runs/shop-1").expect(200)["operator"], "anonymous");
}

#[test]
fn the_examples_start_a_run_from_ci_and_approve_it_from_a_chat() {
    if !are_installed(&["curl", "jq", "python3"]) {
        return;
    }
    let cluster = secured(&[]);
    let url = format!("https://{}", cluster.address(follower(&cluster)));
    let example = |program: &str, name: &str| {
        let mut command = Command::new(program);
        command.arg(format!("{EXAMPLES}/{name}")).env("CHAT_SECRET", "test").env("no_proxy", "*");
        command
    };
    let job = |body: &str| {
        let mut job = example("bash", "start-run.sh");
        job.args(["job-7", body]).env("BATON_URL", &url).env("BATON_CERTS", cluster.certs_of("ci"));
        job.output().expect("the job runs")
    };
    let refused = job(r#"{"plan": "shoop"}"#);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("try: baton plan list"), "{refused:?}");
    let waiting = job(r#"{"plan": "shop"}"#);
    assert_eq!(waiting.status.code(), Some(6), "{waiting:?}");

    let (_chat, chat) =
        Server::start(example("python3", "chat.py").args(["127.0.0.1:0", &url]).arg(cluster.path("certs")));
    let approve = |user: &str, secret: &str| {
        let mut mock = example("python3", "mock-chat.py");
        let output =
            mock.args([&chat, user, "approve shop-1 ok it is current"]).env("CHAT_SECRET", secret).output();
        let output = output.expect("the mock runs");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("UTF-8")
    };
    for (user, secret, answer) in [
        ("dan", "forged", "401"),
        ("../certs/dan", "test", "no certificate"),
        ("ana", "test", "needs the role"),
        ("dan", "test", "step ok is succeeded"),
    ] {
        let found = approve(user, secret);
        assert!(found.contains(answer), "{user}: {found}");
    }
    let repeated = job(r#"{"plan": "shop"}"#);
    assert!(repeated.status.success(), "{repeated:?}");
    assert!(String::from_utf8_lossy(&repeated.stdout).contains("run shop-1: succeeded"), "{repeated:?}");
}

#[test]
fn one_answer_confirms_a_fence_and_accepts_its_loss() {
    let mut cluster = crate::data::start("stopped=yes");
    cluster.baton(&["run", "cancel", "move-1"]).success();
    let console = cluster.enable_console(1);
    let spec = "  data: [orders]
  steps:
    - {name: fence, manual: Turn east off}
    - {name: loss, needs: [fence], gate: data.orders.west.loss_if_writing_ms < 0}
    - {name: ask, needs: [loss], approval: {message: Promote}}
    - {name: promote, needs: [ask], region: west, idempotent: true, command: 'true'}
";
    for way in ["http", "console"] {
        let run = cluster.run_plan(way, spec);
        cluster.wait_for_step(&run, "fence", "awaiting_approval");
        let path = format!("/runs/{run}");
        cluster.wait_until("the offer", || {
            let page = crate::console::get(&console, &path).text;
            page.contains(r#"value="accept_loss""#) && page.contains("If east has kept writing")
        });
        if way == "http" {
            let decide = |decision: &str| {
                let body = json!({"decision": decision, "step": "fence", "reason": "off", "operator": "ana", "accept_loss": true});
                Curl::plain(&console).post(&format!("{path}/decisions"), &body)
            };
            decide("skip").expect(422);
            assert!(decide("finish").expect(200)["warnings"].to_string().contains("loss was overridden"));
        } else {
            crate::console::post(&console, &path, "step=fence&choice=accept_loss&reason=off&operator=ana");
        }
        cluster.wait_for_step(&run, "ask", "awaiting_approval");
        cluster.baton(&["run", "cancel", &run]).success();
    }
}

#[test]
fn only_an_operator_pauses_a_managed_service_and_the_audit_says_so() {
    if !are_installed(&["curl"]) {
        return;
    }
    let cluster = secured(&[]);
    cluster.register("service", "web", &crate::managed::service_file(&cluster));
    let as_ = |name: &str| Curl::secured(&cluster, cluster.leader(), name);
    let (pause, discard) = (json!({"reason": "a new kernel"}), json!({"region": "west", "reason": "tests"}));
    let accept = json!({"services": ["web"], "to": "west", "accept_loss": true});
    for (path, body) in [
        ("/services/web/pause", &pause),
        ("/services/web/resume", &pause),
        ("/services/web/discard", &discard),
        ("/moves", &accept),
    ] {
        as_("ana").post(path, body).expect(403);
    }
    as_("ci").post("/services/web/pause", &pause).expect(200);
    assert_eq!(as_("ana").get("/services/web").expect(200)["health"], "paused");
    as_("ci").post("/services/web/resume", &json!({})).expect(200);
    assert_ne!(as_("ana").get("/services/web").expect(200)["health"], "paused");
    as_("ci").post("/services/web/discard", &discard).expect(409);
    let audit = cluster.baton(&["audit", "list"]).success().stdout;
    assert!(
        audit.lines().any(|line| line.contains("program/ci") && line.contains("a new kernel")),
        "{audit}"
    );
}
