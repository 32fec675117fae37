//! The test bench: a real agent and a simulated leader. All their processes are killed when the test ends.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use baton_api::{Action, Assignment, AttemptKey, Hello, Native, Noop, Report, Wait, action};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;

use crate::leader::{Leader, SHORT_LEASE_MS};

/// How long a test waits for a condition. It is generous, because no test asserts on durations.
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

const MIN_POLL_INTERVAL: Duration = Duration::from_millis(2);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The environment variable that identifies the processes of a test.
pub(crate) const MARKER_VARIABLE: &str = "BATON_AGENT_HOME";

pub(crate) struct Bench {
    pub(crate) leader: Leader,
    folder: TempDir,
    agent: Option<Child>,
    servers: String,
    /// Started instead of the supervisor.
    supervisor: Option<PathBuf>,
}

impl Bench {
    /// Starts a leader and an agent, and waits for the agent's `Hello`.
    pub(crate) async fn start() -> Bench {
        Bench::start_in("").await
    }

    /// Like [`Bench::start`], with a leader of this cluster. A cluster with an id has version 2.
    pub(crate) async fn start_in(cluster: &str) -> Bench {
        let leader = Leader::start().await;
        leader.script(|script| script.cluster = cluster.into());
        let servers = leader.address.clone();
        Bench::start_with(leader, servers).await
    }

    /// An agent whose lease is short enough to wait for its end.
    pub(crate) async fn start_with_short_lease() -> Bench {
        let mut bench = Bench::start().await;
        bench.leader.script(|script| script.lease_ms = SHORT_LEASE_MS);
        bench.restart_agent().await;
        bench
    }

    /// Starts an agent with these servers, and waits until it has found the leader.
    pub(crate) async fn start_with(leader: Leader, servers: String) -> Bench {
        let folder = tempfile::tempdir().unwrap();
        let mut bench = Bench { leader, folder, agent: None, servers, supervisor: None };
        bench.start_agent();
        bench.leader.hello(1).await;
        bench
    }

    /// An agent whose supervisors wait right after their start until the file `breathe` exists. Each writes its pid to
    /// `holding`.
    pub(crate) async fn start_with_paused_supervisors() -> Bench {
        let mut bench = Bench::start().await;
        let (path, own) = (bench.path("hold"), env!("CARGO_BIN_EXE_baton-agent-alone"));
        let folder = bench.folder.path().display();
        let script = format!(
            "#!/bin/sh\necho $$ > {folder}/holding\n\
             until [ -e {folder}/breathe ]; do sleep 0.01; done\nexec {own} supervise \"$1\"\n"
        );
        write_with_mode(&path, &script, 0o755);
        bench.supervisor = Some(path);
        bench.restart_agent().await;
        bench
    }

    /// Starts the agent and waits for its `Hello`. No agent may be running.
    pub(crate) async fn start_agent_and_wait(&mut self) -> Hello {
        let before = self.leader.script(|script| script.hellos.len());
        self.start_agent();
        // The previous agent may have been reconnecting when it was killed.
        let hello = || {
            self.leader.script(|script| script.hellos[before..].iter().find(|hello| hello.starts).cloned())
        };
        wait_for("the new agent greets", hello).await
    }

    /// Kills the agent, starts another one, and waits for its `Hello`.
    pub(crate) async fn restart_agent(&mut self) -> Hello {
        self.kill_agent();
        self.start_agent_and_wait().await
    }

    fn start_agent(&mut self) {
        assert!(self.agent.is_none(), "one agent at a time");
        self.agent = Some(self.spawn_agent());
    }

    pub(crate) fn spawn_agent(&self) -> Child {
        self.spawn_agent_with(Command::new(env!("CARGO_BIN_EXE_baton-agent-alone")))
    }

    fn spawn_agent_with(&self, mut command: Command) -> Child {
        let command = command.args(["run", "a1", &self.servers]).arg(self.data_dir()).args(&self.supervisor);
        command.stderr(Stdio::piped()).spawn().unwrap()
    }

    /// Starts the agent through a wrapper program that executes it. No agent may be running.
    pub(crate) fn start_agent_via(&mut self, mut program: Command) {
        assert!(self.agent.is_none(), "one agent at a time");
        program.arg(env!("CARGO_BIN_EXE_baton-agent-alone"));
        self.agent = Some(self.spawn_agent_with(program));
    }

    pub(crate) fn has_agent_exited(&mut self) -> bool {
        self.agent.as_mut().is_none_or(|agent| agent.try_wait().unwrap().is_some())
    }

    /// Sends SIGKILL to the agent only. Its supervisors keep running.
    pub(crate) fn kill_agent(&mut self) {
        let mut agent = self.agent.take().expect("an agent runs");
        agent.kill().unwrap();
        agent.wait().unwrap();
    }

    /// Sends SIGTERM to the agent and asserts that it exits successfully.
    pub(crate) fn terminate_agent(&mut self) {
        let mut agent = self.agent.take().expect("an agent runs");
        kill_process(Pid::from_child(&agent), Signal::TERM).unwrap();
        assert!(agent.wait().unwrap().success());
    }

    pub(crate) fn agent_pid(&self) -> i32 {
        let agent = self.agent.as_ref().expect("an agent runs");
        agent.id().try_into().unwrap()
    }

    pub(crate) fn data_dir(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// A file for steps to write to.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn path_text(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    pub(crate) fn remove(&self, name: &str) {
        fs::remove_file(self.path(name)).unwrap();
    }

    /// Writes a secret to a file, and returns its place as a plan names it.
    pub(crate) fn secret(&self, value: &str) -> String {
        self.write("secret", value);
        format!("file:{}", self.path_text("secret"))
    }

    pub(crate) fn attempt(&self, token: u64) -> PathBuf {
        self.data_dir().join("attempts").join(token.to_string())
    }

    pub(crate) fn lines(&self, name: &str) -> Vec<String> {
        let text = fs::read_to_string(self.path(name)).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    /// How many lines of a file are this token.
    pub(crate) fn count(&self, name: &str, token: u64) -> usize {
        self.lines(name).iter().filter(|line| **line == token.to_string()).count()
    }

    pub(crate) async fn wait_for_file(&self, name: &str) {
        wait_until(name, || self.path(name).exists()).await;
    }

    pub(crate) async fn wait_for_exit(&self, pids: &[i32]) {
        wait_until(&format!("{pids:?} are gone"), || !pids.iter().any(|pid| is_alive(*pid))).await;
    }

    /// The pid that a step wrote to a file.
    pub(crate) async fn wait_for_pid(&self, name: &str) -> i32 {
        let pid = || self.lines(name).first()?.parse().ok();
        wait_for(&format!("a pid in {name}"), pid).await
    }

    /// An assignment of a shell script, which finds the test's folder in `$D`.
    pub(crate) fn script(&self, token: u64, text: &str) -> Assignment {
        self.command(token, &["sh", "-c", text], &[])
    }

    /// An assignment of a program, with secrets by the names of their variables.
    pub(crate) fn command(&self, token: u64, argv: &[&str], secrets: &[(&str, &str)]) -> Assignment {
        let environment = BTreeMap::from([("D".to_owned(), self.folder.path().display().to_string())]);
        Assignment { environment, ..assignment(token, command(argv, secrets)) }
    }

    /// An assignment of a native action.
    pub(crate) fn native(&self, token: u64, kind: &str, params: Value) -> Assignment {
        let native = Native { kind: kind.into(), asked: params.to_string() };
        let request_id = BTreeMap::from([("BATON_REQUEST_ID".to_owned(), format!("request-{token}"))]);
        Assignment { environment: request_id, ..assignment(token, action::Action::Native(native)) }
    }

    /// Sends an assignment and waits for its report.
    pub(crate) async fn execute(&self, assignment: Assignment) -> Report {
        self.leader.carry_out(assignment).await
    }

    /// Has the agent carry out a native action.
    pub(crate) async fn run_native(&self, kind: &str, params: Value) -> Report {
        self.execute(self.native(self.leader.next_token(), kind, params)).await
    }

    /// Has the agent run a native action as a probe.
    pub(crate) async fn probe_native(&self, kind: &str, params: Value) -> Report {
        self.execute(Assignment { probe: true, ..self.native(self.leader.next_token(), kind, params) }).await
    }

    pub(crate) fn wait(&self, token: u64, text: &str) -> Assignment {
        let until = ["sh", "-c", text].map(str::to_owned).to_vec();
        let wait = action::Action::Wait(Wait { until, interval_ms: 1, ..Wait::default() });
        Assignment { action: Some(action_of(wait)), idempotent: true, ..self.script(token, "") }
    }
}

impl Drop for Bench {
    fn drop(&mut self) {
        if let Some(mut agent) = self.agent.take() {
            let _ = agent.kill();
            let _ = agent.wait();
        }
        // A failed test must not leave its steps running.
        find_processes(self.folder.path()).into_iter().for_each(kill);
    }
}

pub(crate) fn noop(token: u64) -> Assignment {
    assignment(token, action::Action::Noop(Noop {}))
}

pub(crate) fn command(argv: &[&str], secrets: &[(&str, &str)]) -> action::Action {
    let argv = argv.iter().map(|word| word.to_string()).collect();
    let secrets = secrets.iter().map(|(name, place)| (name.to_string(), place.to_string())).collect();
    action::Action::Command(baton_api::Command { argv, secrets })
}

pub(crate) fn action_of(action: action::Action) -> Action {
    Action { action: Some(action) }
}

pub(crate) fn assignment(token: u64, action: action::Action) -> Assignment {
    let (key, action) = (Some(key(token)), Some(action_of(action)));
    Assignment { key, direction: "do".into(), action, timeout_ms: 60_000, ..Assignment::default() }
}

pub(crate) fn write_with_mode(path: &Path, text: &str, mode: u32) {
    fs::write(path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

/// Each token is the first attempt of a step of its own.
pub(crate) fn key(token: u64) -> AttemptKey {
    AttemptKey { run: "run-1".into(), step: format!("step-{token}"), attempt: 1, token }
}

/// Waits for a condition.
pub(crate) async fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    wait_for(what, || holds().then_some(())).await;
}

/// Waits for a value.
pub(crate) async fn wait_for<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(found) = poll() {
            return found;
        }
        assert!(start.elapsed() < WAIT_TIMEOUT, "waited in vain: {what}");
        tokio::time::sleep((start.elapsed() / 8).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL)).await;
    }
}

/// Whether a process lives and is not merely waiting to be reaped.
pub(crate) fn is_alive(pid: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let state = stat.rsplit_once(") ").map(|(_, rest)| rest.starts_with('Z'));
    // A killed process releases its memory before it becomes a zombie. It cannot run any more.
    let pages = fs::read_to_string(format!("/proc/{pid}/statm")).unwrap_or_default();
    state == Some(false) && !pages.starts_with("0 ")
}

/// Processes that an agent under this folder, or its steps, started.
pub(crate) fn find_processes(folder: &Path) -> Vec<i32> {
    let mark = format!("{MARKER_VARIABLE}={}", folder.display());
    let entries = fs::read_dir("/proc").unwrap().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let is_marked = |pid: &i32| {
        let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        let mut variables = environment.split(|byte| *byte == 0);
        variables.any(|variable| variable.starts_with(mark.as_bytes()))
    };
    pids.filter(is_marked).collect()
}

/// The supervisors of the agent that lives in this folder.
pub(crate) fn find_supervisors(data_dir: &Path) -> Vec<i32> {
    let supervises = |pid: &i32| {
        let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        line.split(|byte| *byte == 0).any(|word| word == b"supervise")
    };
    find_processes(data_dir).into_iter().filter(supervises).collect()
}

/// Sends SIGKILL. Ignores a process that has already exited.
pub(crate) fn kill(pid: i32) {
    let _ = kill_process(Pid::from_raw(pid).expect("a pid"), Signal::KILL);
}
