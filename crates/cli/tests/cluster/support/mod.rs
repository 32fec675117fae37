//! A test cluster of real processes, with methods to query it and wait for it.

pub(crate) mod certificates;
pub(crate) mod chromium;
mod classes;
mod faults;
pub(crate) mod marks;
pub(crate) mod oidc_provider;
pub(crate) mod provider;
pub(crate) mod relay;

use std::collections::BTreeMap;
use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use baton_client::{Client, WatchEvent};
use serde_json::Value;
use tempfile::TempDir;

pub(crate) use faults::{copy_folder, kill_agent_processes, send};

/// The program under test.
pub(crate) const BATON: &str = env!("CARGO_BIN_EXE_baton");

/// How long a test waits for a condition. It allows for a busy machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(90);

/// The same for the commands with which tests prepare and follow runs.
const TIMEOUT_FLAG: &str = "--timeout=90s";

/// The longest pause between two checks of a condition. Most checks start a process, and would otherwise fill a core.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(400);

/// The times of a cluster whose test sets no others. A short stall changes no leader and ends no lease. A killed
/// leader is still replaced at once, because its connections close.
const DEFAULT_SETTINGS: &str =
    "heartbeat_ms = 375\nelection_ms = [750, 1250]\nlease_ms = 30000\nrenew_ms = 600\n";

/// For a test that waits for the end of a lease. Shorter ones would also end for healthy agents on a busy machine.
pub(crate) const SHORT_LEASES: &str = "lease_ms = 5000\n";
/// Elections so slow that the leader stays the same. An agent would follow another leader past a relay.
pub(crate) const STABLE_LEADER: &str = "election_ms = [3000, 6000]\n";

/// One agent in each region.
pub(crate) const REGIONS: [(&str, &str); 3] = [("east-1", "east"), ("west-1", "west"), ("north-1", "north")];
/// A single agent.
pub(crate) const WEST: [(&str, &str); 1] = [("west-1", "west")];

/// What a `baton` command printed, and how it ended.
#[derive(Debug)]
pub(crate) struct CommandOutput {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl CommandOutput {
    /// Its stdout as JSON.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Asserts that the exit code is 0.
    #[track_caller]
    pub(crate) fn success(self) -> CommandOutput {
        self.with_code(0)
    }

    /// Asserts the exit code.
    #[track_caller]
    pub(crate) fn with_code(self, code: i32) -> CommandOutput {
        assert_eq!(self.code, code, "{self:?}");
        self
    }

    /// Asserts the exit code, and that stderr contains this text.
    #[track_caller]
    pub(crate) fn fails_with(self, code: i32, text: &str) {
        assert!(self.code == code && self.stderr.contains(text), "expected {code} and `{text}`: {self:?}");
    }
}

struct Process {
    arguments: Vec<String>,
    child: Option<Child>,
}

impl Process {
    /// A process that has not started yet.
    fn new(arguments: &[&str]) -> Process {
        Process { arguments: arguments.iter().map(ToString::to_string).collect(), child: None }
    }

    /// Adds arguments for its next start.
    fn add(&mut self, arguments: &[&str]) {
        self.arguments.extend(arguments.iter().map(ToString::to_string));
    }

    /// Replaces the value of an option for its next start.
    fn set(&mut self, option: &str, value: &str) {
        let at = self.arguments.iter().position(|one| one == option).expect("the option");
        self.arguments[at + 1] = value.into();
    }
}

/// Coordinators by id and agents by name. Dropping it kills all their processes.
pub(crate) struct Cluster {
    folder: TempDir,
    host: String,
    addresses: Vec<String>,
    servers: BTreeMap<u64, Process>,
    agents: BTreeMap<String, Process>,
    /// The folder with the certificate that commands use; empty for none.
    certs: String,
    /// The program of the processes and commands that start next.
    program: String,
}

impl Cluster {
    /// Three coordinators, and these agents (name, region). `settings` is the coordinators' TOML.
    pub(crate) fn start(agents: &[(&str, &str)], settings: &str) -> Cluster {
        Cluster::start_with_program(BATON, agents, settings)
    }

    /// [`Cluster::start`] with another build of `baton`.
    pub(crate) fn start_with_program(program: &str, agents: &[(&str, &str)], settings: &str) -> Cluster {
        let folder = tempfile::Builder::new().prefix("baton-test-").tempdir().expect("a folder");
        let host = unique_loopback_host();
        let mut cluster = Cluster {
            folder,
            addresses: free_addresses(&host, 3),
            host,
            servers: BTreeMap::new(),
            agents: BTreeMap::new(),
            certs: String::new(),
            program: program.into(),
        };
        let tables = [DEFAULT_SETTINGS, settings].map(|text| text.parse::<toml::Table>().expect("TOML"));
        cluster.write("settings.toml", &toml::Table::from_iter(tables.into_iter().flatten()).to_string());
        for (id, region) in (1..).zip(["east", "west", "north"]) {
            cluster.add_server(id, region, ["--peers", &cluster.peers()]);
        }
        for (name, region) in agents {
            cluster.add_agent(name, region, 4);
        }
        cluster.wait_until_ready();
        cluster
    }

    /// Sets the program of the processes and commands that start from now on.
    pub(crate) fn use_program(&mut self, program: &str) {
        self.program = program.into();
    }

    /// The coordinators as `--peers` takes them.
    fn peers(&self) -> String {
        let peers: Vec<_> = self.addresses.iter().zip(1..).map(|(at, id)| format!("{id}={at}")).collect();
        peers.join(",")
    }

    /// Adds a coordinator and starts it. `others` is the option by which it finds the other members.
    fn add_server(&mut self, id: u64, region: &str, others: [&str; 2]) {
        let name = id.to_string();
        let mut server = Process::new(&["server", "--id", &name, "--region", region]);
        server.add(&["--listen", self.address(id), "--data-dir", &self.file(&format!("data-{id}"))]);
        server.add(&others);
        server.add(&["--config", &self.file("settings.toml")]);
        self.servers.insert(id, server);
        self.start_server(id);
    }

    fn server(&mut self, id: u64) -> &mut Process {
        self.servers.get_mut(&id).expect("a coordinator")
    }

    fn agent(&mut self, name: &str) -> &mut Process {
        self.agents.get_mut(name).expect("an agent")
    }

    /// Adds an agent and starts it.
    pub(crate) fn add_agent(&mut self, name: &str, region: &str, slots: u32) {
        self.add_agent_at(name, region, slots, &self.servers());
    }

    /// Adds an agent that knows only these coordinators.
    pub(crate) fn add_agent_at(&mut self, name: &str, region: &str, slots: u32, servers: &str) {
        let data = self.data_dir(name).display().to_string();
        let mut agent = Process::new(&["agent", "--name", name, "--region", region, "--servers", servers]);
        agent.add(&["--data-dir", &data, "--slots", &slots.to_string()]);
        self.agents.insert(name.into(), agent);
        self.start_agent(name);
    }

    /// Starts another coordinator with `--join` to coordinator `at`. It waits to be added as a member.
    pub(crate) fn join_server(&mut self, id: u64, region: &str, at: u64) {
        self.addresses.extend(free_addresses(&self.host, 1));
        assert_eq!(self.addresses.len() as u64, id, "ids go on from the last");
        let join = self.address(at).to_owned();
        self.add_server(id, region, ["--join", &join]);
    }

    /// Starts a coordinator on another data folder, without `--peers`.
    pub(crate) fn start_server_alone(&mut self, id: u64, data: &Path) {
        let arguments = &mut self.server(id).arguments;
        if let Some(at) = arguments.iter().position(|one| one == "--peers") {
            arguments.drain(at..at + 2);
        }
        self.server(id).set("--data-dir", &data.display().to_string());
        self.start_server(id);
    }

    /// Waits until a leader is there and every agent that runs is live.
    pub(crate) fn wait_until_ready(&self) {
        let running = self.agents.values().filter(|agent| agent.child.is_some()).count();
        self.wait_until("a leader and live agents", || {
            let status = self.baton(&["cluster", "status", "-o", "json"]);
            let Ok(status) = serde_json::from_str::<Value>(&status.stdout) else { return false };
            let agents = status["agents"]
                .as_array()
                .map_or(0, |agents| agents.iter().filter(|agent| agent["status"] == "live").count());
            !status["leader"].is_null() && agents >= running
        });
    }

    /// The path of a file in the test's folder.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// [`Cluster::path`] as text, for commands and plans.
    pub(crate) fn file(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    /// Writes a file, and returns its path.
    pub(crate) fn write(&self, name: &str, text: &str) -> String {
        std::fs::write(self.path(name), text).expect("a file");
        self.file(name)
    }

    /// The data directory of a coordinator or an agent.
    pub(crate) fn data_dir(&self, name: &str) -> PathBuf {
        self.path(&format!("data-{name}"))
    }

    /// The coordinators as `--servers` takes them.
    pub(crate) fn servers(&self) -> String {
        self.addresses.join(",")
    }

    /// One coordinator's address.
    pub(crate) fn address(&self, id: u64) -> &str {
        &self.addresses[id as usize - 1]
    }

    fn spawn(&self, title: &str, arguments: &[String]) -> Child {
        self.spawn_with(Command::new(&self.program), title, arguments)
    }

    fn spawn_with(&self, mut command: Command, title: &str, arguments: &[String]) -> Child {
        let log = File::options().create(true).append(true).open(self.path(&format!("{title}.log")));
        let log = log.expect("a log");
        command.args(arguments).stdin(Stdio::null()).stdout(log.try_clone().expect("a log")).stderr(log);
        command.spawn().expect("the process starts")
    }

    /// Starts a coordinator (again).
    pub(crate) fn start_server(&mut self, id: u64) {
        let child = self.spawn(&format!("server-{id}"), &self.servers[&id].arguments);
        self.server(id).child = Some(child);
    }

    /// Starts a coordinator through a wrapper program that executes it.
    pub(crate) fn start_server_via(&mut self, id: u64, mut program: Command) {
        program.arg(&self.program);
        let child = self.spawn_with(program, &format!("server-{id}"), &self.servers[&id].arguments);
        self.server(id).child = Some(child);
    }

    /// Starts an agent (again).
    pub(crate) fn start_agent(&mut self, name: &str) {
        let child = self.spawn(&format!("agent-{name}"), &self.agents[name].arguments);
        self.agent(name).child = Some(child);
    }

    /// Runs a `baton` command against this cluster.
    pub(crate) fn baton(&self, arguments: &[&str]) -> CommandOutput {
        self.baton_at(&self.servers(), arguments)
    }

    /// Runs a `baton` command with `-o json`. It must succeed.
    #[track_caller]
    pub(crate) fn json(&self, arguments: &[&str]) -> Value {
        self.baton(&[arguments, &["-o", "json"]].concat()).success().json()
    }

    /// Runs a `baton` command against these coordinators.
    pub(crate) fn baton_at(&self, servers: &str, arguments: &[&str]) -> CommandOutput {
        let certs = ("BATON_CERTS", self.certs.as_str());
        run_program(
            &self.program,
            arguments,
            &[("BATON_SERVERS", servers), ("BATON_OPERATOR", "test"), certs],
        )
    }

    /// Waits for a leader and returns its id.
    pub(crate) fn leader(&self) -> u64 {
        self.wait_for("a leader", || {
            let reply = self.baton(&["cluster", "status", "-o", "json"]);
            serde_json::from_str::<Value>(&reply.stdout).ok()?["leader"].as_u64()
        })
    }

    /// Waits for a leader other than `id` and returns its id.
    pub(crate) fn leader_other_than(&self, id: u64) -> u64 {
        self.wait_for("another leader", || Some(self.leader()).filter(|leader| *leader != id))
    }

    /// Registers a plan of these steps and returns its name.
    pub(crate) fn plan(&self, name: &str, spec: &str) -> String {
        let text = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}}}\nspec:\n{spec}");
        self.register("plan", name, &text);
        name.to_owned()
    }

    /// Writes `NAME.yaml` and registers it. `kind` is the command, such as `plan` or `trigger`.
    #[track_caller]
    pub(crate) fn register(&self, kind: &str, name: &str, text: &str) {
        self.baton(&[kind, "register", &self.write(&format!("{name}.yaml"), text), TIMEOUT_FLAG]).success();
    }

    /// Starts a run and returns its id.
    pub(crate) fn run(&self, plan: &str) -> String {
        self.run_with(plan, &[])
    }

    /// Starts a run with these flags, and returns its id.
    pub(crate) fn run_with(&self, plan: &str, flags: &[&str]) -> String {
        let started = self.json(&[&["run", "start", plan, TIMEOUT_FLAG], flags].concat());
        started["run"].as_str().expect("an id").to_owned()
    }

    /// Registers a plan of these steps, starts a run of it, and returns the run's id.
    pub(crate) fn run_plan(&self, name: &str, spec: &str) -> String {
        self.run(&self.plan(name, spec))
    }

    /// Records the outcome of a step that is in doubt.
    #[track_caller]
    pub(crate) fn resolve(&self, run: &str, step: &str, outcome: &str, reason: &str) {
        self.baton(&["run", "resolve", run, step, "--as", outcome, "--reason", reason, TIMEOUT_FLAG])
            .success();
    }

    /// The JSON of `run show`.
    pub(crate) fn show(&self, run: &str) -> Value {
        self.json(&["run", "show", run, TIMEOUT_FLAG])
    }

    /// The run as [`Cluster::show`] has it, without the remaining time. Polling that would keep the leader simulating.
    pub(crate) fn state(&self, run: &str) -> Value {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let client = match self.certs.as_str() {
                "" => Client::connect(&self.addresses),
                certs => Client::connect_as(Path::new(certs), &self.addresses),
            };
            let mut watch = client.expect("a client").with_deadline(WAIT_TIMEOUT).watch(run);
            loop {
                if let WatchEvent::Changed(view) = watch.next().await.expect(run).expect("a first view") {
                    return serde_json::to_value(view).expect("JSON");
                }
            }
        })
    }

    /// One step of a run.
    pub(crate) fn step(&self, run: &str, step: &str) -> Value {
        step_of(&self.state(run), step).clone()
    }

    /// Waits until a step has this status, and returns it.
    #[track_caller]
    pub(crate) fn wait_for_step(&self, run: &str, step: &str, status: &str) -> Value {
        self.wait_for_run_state(run, &format!("{step} {status}"), |shown| {
            let found = step_of(shown, step);
            (found["status"] == status).then(|| found.clone())
        })
    }

    /// Waits until a step has written a line to this witness file.
    pub(crate) fn wait_for_witness(&self, witness: &str) {
        self.wait_until(&format!("a line in {witness}"), || !self.witness(witness).is_empty());
    }

    /// Waits until a run has this status, and returns it.
    #[track_caller]
    pub(crate) fn wait_for_run(&self, run: &str, status: &str) -> Value {
        self.wait_for_run_state(run, status, |shown| (shown["status"] == status).then(|| shown.clone()))
    }

    /// Waits until `find` returns a value. The timeout restarts while steps change their status, so a slow machine does
    /// not fail the test. On timeout, panics with the run's state, events and logs.
    #[track_caller]
    fn wait_for_run_state(&self, run: &str, what: &str, find: impl Fn(&Value) -> Option<Value>) -> Value {
        let mut before = None;
        loop {
            let mut now = Vec::new();
            let found = self.poll(|| {
                let shown = self.state(run);
                now = marks::statuses(&shown);
                before.get_or_insert_with(|| now.clone());
                find(&shown)
            });
            if let Some(found) = found {
                return found;
            }
            if before.as_ref() == Some(&now) {
                break;
            }
            before = Some(now);
        }
        let told = [&["run", "show", run][..], &["run", "events", run], &["run", "logs", run]];
        let told: Vec<_> = told.iter().map(|arguments| self.baton(arguments).stdout).collect();
        self.panic_on_timeout(&format!("{what} of {run}\n{}", told.join("\n")))
    }

    /// The lines of a witness: a file to which steps append a line when they take effect.
    pub(crate) fn witness(&self, name: &str) -> Vec<String> {
        let text = std::fs::read_to_string(self.path(name)).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    /// Waits for a condition.
    #[track_caller]
    pub(crate) fn wait_until(&self, what: &str, mut holds: impl FnMut() -> bool) {
        self.wait_for(what, || holds().then_some(()));
    }

    /// Waits for a value.
    #[track_caller]
    pub(crate) fn wait_for<T>(&self, what: &str, mut find: impl FnMut() -> Option<T>) -> T {
        self.poll(&mut find).unwrap_or_else(|| self.panic_on_timeout(what))
    }

    #[track_caller]
    fn panic_on_timeout(&self, what: &str) -> ! {
        let logs: Vec<_> = (1..=3).map(|id| tail(&self.log(&format!("server-{id}")))).collect();
        panic!("waited in vain for {what}\n{}", logs.join("\n"));
    }

    /// Polls for a value; `None` after the timeout.
    pub(crate) fn poll<T>(&self, mut find: impl FnMut() -> Option<T>) -> Option<T> {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        let mut pause = Duration::from_millis(20);
        loop {
            if let Some(found) = find() {
                return Some(found);
            }
            if Instant::now() > deadline {
                return None;
            }
            std::thread::park_timeout(pause);
            pause = MAX_POLL_INTERVAL.min(pause * 2);
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for process in self.servers.values_mut().chain(self.agents.values_mut()) {
            if let Some(mut child) = process.child.take() {
                let _ = child.kill();
                let _ = child.wait();
            }
        }
        kill_agent_processes(self.folder.path());
    }
}

fn step_of<'a>(shown: &'a Value, step: &str) -> &'a Value {
    let steps = shown["steps"].as_array().expect("steps");
    steps.iter().find(|one| one["step"] == step).unwrap_or_else(|| panic!("no step {step}"))
}

fn tail(text: &str) -> String {
    let lines: Vec<_> = text.lines().collect();
    lines[lines.len().saturating_sub(5)..].join("\n")
}

/// Runs a `baton` command.
pub(crate) fn run_baton(arguments: &[&str], environment: &[(&str, &str)]) -> CommandOutput {
    run_program(BATON, arguments, environment)
}

fn run_program(program: &str, arguments: &[&str], environment: &[(&str, &str)]) -> CommandOutput {
    let mut command = Command::new(program);
    // The contexts of the person who runs the tests must stay out of them.
    command.env("XDG_CONFIG_HOME", "/dev/null").env_remove("BATON_CONTEXT");
    command.args(arguments).stdin(Stdio::null()).envs(environment.iter().copied());
    let output = command.output().expect("baton runs");
    CommandOutput {
        code: output.status.code().unwrap_or(-1),
        stdout: String::from_utf8(output.stdout).expect("UTF-8"),
        stderr: String::from_utf8(output.stderr).expect("UTF-8"),
    }
}

/// A loopback address that no other cluster uses, so that no other test can take the port of a stopped server.
fn unique_loopback_host() -> String {
    static CLUSTERS: AtomicU32 = AtomicU32::new(0);
    let (process, cluster) = (std::process::id(), CLUSTERS.fetch_add(1, Ordering::Relaxed));
    format!("127.{}.{}.{}", 1 + process / 250 % 250, 1 + process % 250, 1 + cluster % 250)
}

fn free_addresses(host: &str, count: usize) -> Vec<String> {
    let bind = |_| TcpListener::bind((host, 0)).expect("a port");
    let listeners: Vec<_> = (0..count).map(bind).collect();
    listeners.iter().map(|listener| listener.local_addr().expect("an address").to_string()).collect()
}
