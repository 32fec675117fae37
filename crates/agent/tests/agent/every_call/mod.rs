//! Injects a kill or an error at each system call that changes a file, one call after the other. This covers
//! systematically what `torture.rs` hits by chance. Without `BATON_SOAK`, it takes a sample of each call.

mod workload;

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use tokio::task::JoinSet;

use crate::bench::{Bench, MARKER_VARIABLE, find_processes, kill};

/// The number of agents in a row that get the fault.
const GENERATIONS: usize = 2;

/// The fault at the n-th call of a system call. `strace` counts each system call separately, per thread.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    /// The agent is killed before the call, once it has connected.
    KillsAgent,
    /// Any process is killed before the call: the agent from its start, a supervisor, or a step.
    KillsAnybody,
    /// The agent's call fails with this error, and so do all later ones, until the test has noticed it.
    Fails(&'static str),
}

/// The `strace` process that injects a fault.
struct Tracer {
    /// The process, if it is a child of the test and still runs.
    strace: Option<Child>,
    /// Otherwise, the value in its environment by which it is found.
    mark: PathBuf,
    log: PathBuf,
}

impl Tracer {
    /// Starts an agent with the fault.
    async fn start(bench: &mut Bench, fault: Fault, call: &str, nth: usize) -> Tracer {
        let (log, mark) = (bench.path("strace"), bench.path("tracer"));
        let inject = match fault {
            Fault::KillsAgent | Fault::KillsAnybody => format!("inject={call}:signal=KILL:when={nth}"),
            Fault::Fails(error) => format!("inject={call}:error={error}:when={nth}+"),
        };
        let mut strace = Command::new("strace");
        strace.args(["-f", "-e", &format!("trace={call}"), "-e", &inject, "-o"]).arg(&log);
        if fault == Fault::KillsAnybody {
            // With `-D` the tracer detaches, so the child that the test kills and waits for is the agent.
            strace.args(["-qq", "-D", "-E", MARKER_VARIABLE, "--"]).env(MARKER_VARIABLE, &mark);
            bench.start_agent_via(strace);
            return Tracer { strace: None, mark, log };
        }
        bench.start_agent_and_wait().await;
        // Supervisors are not traced: strace lets go of a process that executes another program.
        let strace = strace.args(["-b", "execve", "-p"]).arg(bench.agent_pid().to_string());
        let mut strace = strace.stderr(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(strace.stderr.as_mut().unwrap()).lines().next();
        assert!(
            output.as_ref().is_some_and(|output| output.as_ref().unwrap().contains("attached")),
            "{output:?}"
        );
        Tracer { strace: Some(strace), mark, log }
    }

    /// Stops injecting an error once it has occurred.
    fn stop_if_injected(&mut self, fault: Fault) {
        if matches!(fault, Fault::Fails(_)) && self.strace.is_some() && self.has_injected() {
            self.end();
        }
    }

    fn has_injected(&self) -> bool {
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        log.contains("(INJECTED)") || log.contains("killed by SIGKILL")
    }

    /// Kills `strace`, and the traced processes continue. After SIGTERM it may wait forever for a process that has
    /// died.
    fn end(&mut self) {
        if let Some(mut strace) = self.strace.take() {
            strace.kill().unwrap();
            strace.wait().unwrap();
        }
        find_processes(&self.mark).into_iter().for_each(kill);
    }
}

/// Runs the scenario with one fault. Returns whether the fault occurred.
async fn run_with_fault(fault: Fault, call: &str, nth: usize) -> bool {
    let context = format!("{fault:?} at {call} {nth}");
    let mut bench = workload::prepare_orphaned_attempts().await;
    let mut any_injected = false;
    for _ in 0..GENERATIONS {
        let mut tracer = Tracer::start(&mut bench, fault, call, nth).await;
        workload::run_steps(&mut bench, || tracer.stop_if_injected(fault)).await;
        let injected = tracer.has_injected();
        tracer.end();
        bench.kill_agent();
        any_injected |= injected;
        if !injected {
            break;
        }
    }
    let last = bench.start_agent_and_wait().await;
    let first = bench.leader.hello(1).await;
    assert_eq!(first.incarnation, last.incarnation, "{context}: its journal counts as cut");
    workload::assert_final_reports(&bench, fault != Fault::KillsAnybody, &context).await;
    any_injected
}

async fn inject_at_every_call(faults: impl IntoIterator<Item = (&'static str, Fault)>) {
    let traced = Command::new("strace").args(["-o", "/dev/null", "true"]).status();
    if !traced.is_ok_and(|traced| traced.success()) {
        crate::skip::skip("strace is not installed or may trace nothing");
        return;
    }
    // Each test keeps two cores busy. With more at once, traced agents are too slow to hold a session.
    static SERIAL: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _guard = SERIAL.lock().await;
    let mut calls = JoinSet::new();
    for (call, fault) in faults {
        calls.spawn(async move {
            let mut nth = 1;
            while run_with_fault(fault, call, nth).await {
                nth = if std::env::var_os("BATON_SOAK").is_some() { nth + 1 } else { nth * 6 };
            }
            println!("{fault:?}: {call} {nth} was not reached");
        });
    }
    // The calls are tested concurrently only to save time, because each test mostly waits.
    calls.join_all().await;
}

const WRITING_CALLS: [&str; 8] =
    ["rename", "unlink", "rmdir", "mkdir", "write", "ftruncate", "fsync", "fdatasync"];

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_killed_at_any_call_repeats_nothing_and_knows_every_outcome() {
    inject_at_every_call(WRITING_CALLS.map(|call| (call, Fault::KillsAgent))).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "part of `scripts/soak processes`"]
async fn reports_are_true_when_any_process_is_killed_at_any_call() {
    inject_at_every_call(WRITING_CALLS.map(|call| (call, Fault::KillsAnybody))).await;
}

/// A short lack of resources or a short I/O error has no lasting effect.
#[tokio::test(flavor = "multi_thread")]
async fn a_call_of_an_agent_that_fails_loses_nothing() {
    let errors = [
        ("openat", "EMFILE"),
        // No supervisor can be started, or no thread that watches it.
        ("clone3", "EAGAIN"),
        ("flock", "ENOLCK"),
        ("mkdir", "ENOSPC"),
        ("rename", "EIO"),
        ("unlink", "EIO"),
        ("rmdir", "EIO"),
        ("fdatasync", "EIO"),
    ];
    inject_at_every_call(errors.map(|(call, error)| (call, Fault::Fails(error)))).await;
}
