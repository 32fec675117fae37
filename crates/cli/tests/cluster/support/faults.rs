//! Faults for tests: killing, freezing and copying processes, and finding the processes that an agent has started.

use std::net::TcpStream;
use std::path::Path;
use std::process::Child;

use rustix::process::{Pid, Signal, kill_process};

use super::{Cluster, Process, free_addresses};

impl Cluster {
    /// Starts a second agent of the same name, in a place of its own, on a copy of the first one's data.
    pub(crate) fn clone_agent(&mut self, name: &str, copy: &str) {
        let (from, to) = (self.data_dir(name), self.data_dir(copy));
        copy_folder(&from, &to);
        let mut agent = Process { arguments: self.agents[name].arguments.clone(), child: None };
        agent.set("--data-dir", &to.display().to_string());
        self.agents.insert(copy.into(), agent);
        self.start_agent(copy);
    }

    /// Kills an agent, and starts it again with another value of an option.
    pub(crate) fn restart_agent_with(&mut self, name: &str, option: &str, value: &str) {
        self.kill_agent(name);
        self.agent(name).set(option, value);
        self.start_agent(name);
    }

    /// Kills an agent, and starts it again with these options added.
    pub(crate) fn restart_agent(&mut self, name: &str, options: &[&str]) {
        self.kill_agent(name);
        self.agent(name).add(options);
        self.start_agent(name);
    }

    /// Deletes the data of a coordinator or an agent.
    pub(crate) fn wipe(&self, name: &str) {
        std::fs::remove_dir_all(self.data_dir(name)).expect("its data is gone");
    }

    /// From its next start on, a coordinator has another host and region.
    pub(crate) fn move_server(&mut self, id: u64, region: &str) {
        let address = free_addresses(&super::unique_loopback_host(), 1).remove(0);
        self.server(id).set("--listen", &address);
        self.server(id).set("--region", region);
        self.addresses[id as usize - 1] = address;
    }

    /// Restarts a coordinator with `--observe`, and returns that address.
    pub(crate) fn observe_server(&mut self, id: u64) -> String {
        self.restart_with_port(id, "--observe")
    }

    /// Restarts a coordinator with a free address as the value of an option, and returns the address.
    fn restart_with_port(&mut self, id: u64, option: &str) -> String {
        let address = free_addresses(&self.host, 1).remove(0);
        self.stop_server(id);
        self.server(id).add(&[option, &address]);
        self.start_server(id);
        self.wait_for_port(address)
    }

    fn wait_for_port(&self, address: String) -> String {
        self.wait_until("the new port to open", || TcpStream::connect(&address).is_ok());
        address
    }

    /// Restarts a coordinator with `--console`, and returns that address.
    pub(crate) fn enable_console(&mut self, id: u64) -> String {
        let address = self.restart_with_port(id, "--console");
        self.wait_until_ready();
        address
    }

    /// Different addresses on which nothing listens.
    pub(crate) fn free_addresses<const N: usize>(&self) -> [String; N] {
        free_addresses(&self.host, N).try_into().expect("that many")
    }

    /// Restarts an agent with `--observe`, and returns that address.
    pub(crate) fn observe_agent(&mut self, name: &str) -> String {
        let address = free_addresses(&self.host, 1).remove(0);
        self.restart_agent(name, &["--observe", &address]);
        self.wait_for_port(address)
    }

    /// `kill -9` of a coordinator.
    pub(crate) fn kill_server(&mut self, id: u64) {
        signal_and_wait(&mut self.server(id).child, Signal::KILL);
    }

    /// A clean stop of a coordinator.
    pub(crate) fn stop_server(&mut self, id: u64) {
        signal_and_wait(&mut self.server(id).child, Signal::TERM);
    }

    /// `kill -9` of an agent; its supervisors live on.
    pub(crate) fn kill_agent(&mut self, name: &str) {
        signal_and_wait(&mut self.agent(name).child, Signal::KILL);
    }

    /// Kills an agent and everything that it has started: its host is gone.
    pub(crate) fn lose_host(&mut self, name: &str) {
        self.kill_agent(name);
        kill_agent_processes(&self.data_dir(name));
    }

    /// Freezes a coordinator (SIGSTOP), or lets it go on (SIGCONT).
    pub(crate) fn signal_server(&self, id: u64, signal: Signal) {
        let child = self.servers[&id].child.as_ref().expect("a running coordinator");
        send(child.id(), signal);
        // On a busy machine, the other threads run on until one has taken the signal.
        self.wait_until("the coordinator to freeze", || {
            let threads =
                std::fs::read_dir(format!("/proc/{}/task", child.id())).into_iter().flatten().flatten();
            let mut states =
                threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok());
            signal != Signal::STOP || states.all(|state| state.contains(") T ") || state.contains(") Z "))
        });
    }

    /// Freezes an agent (SIGSTOP) or resumes it (SIGCONT). Its supervisors are not affected.
    pub(crate) fn signal_agent(&self, name: &str, signal: Signal) {
        send(self.agent_pid(name), signal);
    }

    /// The process of an agent that runs.
    pub(crate) fn agent_pid(&self, name: &str) -> u32 {
        self.agents[name].child.as_ref().expect("a running agent").id()
    }

    /// Freezes an agent with everything that it has started, or lets it go on: its whole host.
    pub(crate) fn signal_host(&self, name: &str, signal: Signal) {
        self.signal_agent(name, signal);
        for pid in find_agent_processes(&self.data_dir(name)) {
            send(pid, signal);
        }
    }

    /// Whether a coordinator's process has ended by itself.
    pub(crate) fn has_server_exited(&self, id: u64) -> bool {
        self.servers[&id].child.as_ref().is_some_and(|child| !is_running(child.id()))
    }

    /// Waits until a coordinator's process has ended by itself, and returns its exit code.
    pub(crate) fn wait_for_server_exit(&mut self, id: u64) -> i32 {
        // The child stays in the cluster during the wait, so that `Drop` kills it after a timeout.
        let pid = self.servers[&id].child.as_ref().expect("it was started").id();
        self.wait_until("a coordinator to end", || !is_running(pid));
        let status = self.server(id).child.take().expect("it was started").wait().expect("its status");
        status.code().unwrap_or(-1)
    }

    /// Waits until an agent's process has ended by itself.
    pub(crate) fn wait_for_agent_exit(&mut self, name: &str) {
        let pid = self.agent_pid(name);
        self.wait_until("an agent to end", || !is_running(pid));
        assert!(self.agent(name).child.take().expect("it was started").wait().expect("its status").success());
    }

    /// What a process has logged.
    pub(crate) fn log(&self, title: &str) -> String {
        std::fs::read_to_string(self.path(&format!("{title}.log"))).unwrap_or_default()
    }
}

/// Whether the process exists and is not a zombie.
fn is_running(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    !stat.is_empty() && !stat.contains(") Z ")
}

/// Copies a folder as it is, while others may write into it.
pub(crate) fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("a folder");
    for entry in std::fs::read_dir(from).expect("a folder").flatten() {
        let target = to.join(entry.file_name());
        match entry.file_type().expect("its kind").is_dir() {
            true => copy_folder(&entry.path(), &target),
            false => drop(std::fs::copy(entry.path(), target)),
        }
    }
}

pub(crate) fn send(pid: u32, signal: Signal) {
    let pid = Pid::from_raw(pid as i32).expect("a process id");
    let _ = kill_process(pid, signal);
}

fn signal_and_wait(child: &mut Option<Child>, signal: Signal) {
    let mut child = child.take().expect("a running process");
    send(child.id(), signal);
    child.wait().expect("its end");
}

/// Kills every process that an agent in this folder has started.
pub(crate) fn kill_agent_processes(folder: &Path) {
    for pid in find_agent_processes(folder) {
        send(pid, Signal::KILL);
    }
}

/// Every process that an agent in this folder has started: known by the environment that its steps
/// inherit, or as a supervisor by its arguments.
fn find_agent_processes(folder: &Path) -> Vec<u32> {
    let folder = folder.to_str().expect("UTF-8");
    let mut found = Vec::new();
    for entry in std::fs::read_dir("/proc").expect("/proc").flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else {
            continue;
        };
        let environment = std::fs::read(entry.path().join("environ")).unwrap_or_default();
        let arguments = std::fs::read(entry.path().join("cmdline")).unwrap_or_default();
        let home =
            environment.split(|byte| *byte == 0).find_map(|one| one.strip_prefix(b"BATON_AGENT_HOME="));
        let of_step = home.is_some_and(|home| home.starts_with(folder.as_bytes()));
        let mut words = arguments.split(|byte| *byte == 0).skip(1);
        let supervises = words.next() == Some(b"supervise");
        if of_step || (supervises && words.any(|word| word.starts_with(folder.as_bytes()))) {
            found.push(pid);
        }
    }
    found
}
