//! One node: its process, its disk and its network.

use std::fs::File;
use std::net::TcpListener;
use std::os::fd::AsRawFd as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::Context as _;
use rustix::process::{Pid, Signal, kill_process};

use super::disk::Disk;
use super::{Layout, path_string, tree};
use crate::sandbox::run_program;
use crate::secured;
use crate::workload::lease;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// The coordinator with this id.
    Member(u64),
    Agent,
    /// A keeper, beside a server that only accepts connections.
    Keeper,
}

#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) name: String,
    pub(crate) region: String,
    pub(crate) role: Role,
    pub(crate) address: String,
    pub(crate) log: PathBuf,
    /// The command's arguments, without the data folder and the region.
    pub(crate) arguments: Vec<String>,
    /// The node's own folder, with its data and, if it has one, its disk.
    pub(crate) place: PathBuf,
    pub(crate) disk: Option<Disk>,
    /// The program that it is started with.
    pub(crate) binary: PathBuf,
    /// The node was stopped with SIGTERM, and has not been started since.
    pub(crate) stopped_cleanly: bool,
    child: Option<Child>,
    faketime: Option<PathBuf>,
    network: Option<File>,
}

impl Node {
    pub(crate) fn new(layout: &Layout, name: &str, region: &str, role: Role, address: &str) -> Node {
        Node {
            name: name.into(),
            region: region.into(),
            role,
            address: address.into(),
            log: layout.logs.join(format!("{name}.log")),
            arguments: Vec::new(),
            place: layout.data.join(name),
            disk: None,
            binary: layout.binary.clone(),
            stopped_cleanly: false,
            child: None,
            faketime: layout.faketime.clone(),
            network: None,
        }
    }

    /// Creates the node's own disk and network, if the sandbox allows that.
    ///
    /// # Errors
    /// If the system refuses.
    pub(crate) fn prepare(&mut self, isolated: bool) -> anyhow::Result<()> {
        std::fs::create_dir_all(&self.place)?;
        std::fs::write(self.clock_file(), "+0")?;
        if isolated {
            self.disk = Some(Disk::create(&self.place)?);
            self.network = Some(File::open(format!("/run/netns/{}", self.name))?);
            self.new_boot()?;
        }
        if self.role == Role::Keeper {
            let network = self
                .network
                .as_ref()
                .context("a keeper needs a network of its own, so run the suite as root")?
                .try_clone()?;
            std::thread::spawn(move || accept_clients(&network));
        }
        Ok(())
    }

    /// A node like this one, on the same machine, with a copy of its data.
    ///
    /// # Errors
    /// If a file operation fails.
    pub(crate) fn copy(&self) -> anyhow::Result<Node> {
        let place = self.place.with_extension("copy");
        let _ = std::fs::remove_dir_all(&place);
        let network = self.network.as_ref().map(File::try_clone).transpose()?;
        let copy = Node {
            name: self.name.clone(),
            region: self.region.clone(),
            role: self.role,
            address: self.address.clone(),
            log: self.log.with_extension("copy.log"),
            arguments: self.arguments.clone(),
            place,
            disk: None,
            binary: self.binary.clone(),
            stopped_cleanly: false,
            child: None,
            faketime: None,
            network,
        };
        std::fs::create_dir_all(&copy.place)?;
        std::fs::copy(self.boot_file(), copy.boot_file())?;
        run_program("cp", &["-a", &path_string(&self.data_dir()), &path_string(&copy.data_dir())])?;
        Ok(copy)
    }

    pub(crate) fn is_member(&self) -> bool {
        matches!(self.role, Role::Member(_))
    }

    /// Where its process keeps its data.
    pub(crate) fn data_dir(&self) -> PathBuf {
        match self.disk {
            Some(_) => self.place.join("disk/data"),
            None => self.place.join("data"),
        }
    }

    fn clock_file(&self) -> PathBuf {
        self.place.join("clock")
    }

    fn boot_file(&self) -> PathBuf {
        self.place.join("boot_id")
    }

    /// Gives the node a new boot id, as after a reboot.
    ///
    /// # Errors
    /// If a file operation fails.
    pub(crate) fn new_boot(&self) -> anyhow::Result<()> {
        let id = std::fs::read_to_string("/proc/sys/kernel/random/uuid")?;
        Ok(std::fs::write(self.boot_file(), id)?)
    }

    /// Shifts the wall clock: `+3600`, `-3600`, `+0`. Returns false if libfaketime is not in use.
    ///
    /// # Errors
    /// If a file operation fails.
    pub(crate) fn set_clock(&self, offset: &str) -> anyhow::Result<bool> {
        std::fs::write(self.clock_file(), offset)?;
        Ok(self.faketime.is_some())
    }

    /// Starts its process. Must be called from the suite's main thread: the process ends with the thread that started it.
    ///
    /// # Errors
    /// If it cannot be started.
    pub(crate) fn start(&mut self) -> anyhow::Result<()> {
        let log = File::options().create(true).append(true).open(&self.log)?;
        let mut command = Command::new(&self.binary);
        command.args(&self.arguments).args(["--region", &self.region]).arg("--data-dir").arg(self.data_dir());
        let member = if let Role::Member(id) = self.role { Some(id) } else { None };
        if let Some(certs) = secured::folder(member, &self.name, &self.region, &self.address)? {
            command.arg("--certs").arg(certs);
        }
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).env("NO_COLOR", "1");
        if let Some(library) = &self.faketime {
            command.env("LD_PRELOAD", library).env("FAKETIME_TIMESTAMP_FILE", self.clock_file());
            let flags = ["FAKETIME_NO_CACHE", "DONT_FAKE_MONOTONIC", "FAKETIME_DONT_FAKE_MONOTONIC"];
            command.envs(flags.map(|flag| (flag, "1")));
        }
        let boot = matches!(self.role, Role::Agent).then(|| self.boot_file());
        enter_node(&mut command, self.network.as_ref(), boot.as_deref());
        let child = command.spawn().with_context(|| format!("{} cannot be started", self.name))?;
        (self.child, self.stopped_cleanly) = (Some(child), false);
        Ok(())
    }

    /// Starts its process, unless it runs.
    ///
    /// # Errors
    /// If it cannot be started.
    pub(crate) fn start_if_down(&mut self) -> anyhow::Result<()> {
        if self.is_running() { Ok(()) } else { self.start() }
    }

    /// Configures the node as a new coordinator that joins the cluster at `address`.
    pub(crate) fn join_as(&mut self, id: u64, address: &str) {
        self.set_first_member(id);
        self.arguments.extend(["--join".into(), address.into()]);
    }

    /// Configures the node as the first coordinator of a new cluster.
    pub(crate) fn set_first_member(&mut self, id: u64) {
        self.role = Role::Member(id);
        // Remove the flags that name the old cluster.
        for known in ["--peers", "--join"] {
            if let Some(at) = self.arguments.iter().position(|one| one == known) {
                self.arguments.drain(at..at + 2);
            }
        }
        if let Some(at) = self.arguments.iter().position(|one| one == "--id") {
            self.arguments[at + 1] = id.to_string();
        }
    }

    /// Its process, while it runs.
    pub(crate) fn pid(&self) -> Option<i32> {
        self.child.as_ref().map(|child| child.id() as i32)
    }

    /// Whether its process is there.
    pub(crate) fn is_running(&mut self) -> bool {
        self.child.take_if(|child| !matches!(child.try_wait(), Ok(None)));
        self.child.is_some()
    }

    /// Whether its process runs, and is not frozen.
    pub(crate) fn is_awake(&self) -> bool {
        let status = self.pid().and_then(|pid| std::fs::read_to_string(format!("/proc/{pid}/stat")).ok());
        let state = status.as_deref().and_then(|status| status.rsplit_once(") ")?.1.chars().next());
        state.is_some_and(|state| !matches!(state, 'T' | 'Z'))
    }

    /// Sends a signal to its process.
    pub(crate) fn signal(&self, signal: Signal) {
        if let Some(pid) = self.pid().and_then(Pid::from_raw) {
            let _ = kill_process(pid, signal);
        }
    }

    /// Kills the process with SIGKILL. Its child processes keep running.
    pub(crate) fn kill(&mut self) {
        self.signal(Signal::KILL);
        self.wait();
    }

    /// Sends SIGTERM, and waits for the process to exit.
    pub(crate) fn stop(&mut self) {
        self.signal(Signal::CONT);
        self.signal(Signal::TERM);
        self.stopped_cleanly = self.child.is_some();
        self.wait();
    }

    fn wait(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.wait();
        }
    }

    /// Kills the node and all processes that it started. Returns the pids of the latter.
    pub(crate) fn kill_host(&mut self) -> Vec<Pid> {
        // Stop all processes first, so that none can fork while they are being listed.
        self.freeze();
        self.kill();
        tree::signal_processes_of(&self.data_dir(), Signal::KILL)
    }

    /// Freezes it and everything that it started.
    pub(crate) fn freeze(&self) {
        self.signal(Signal::STOP);
        self.signal_attempts(Signal::STOP);
    }

    /// Resumes a frozen node.
    pub(crate) fn thaw(&self) {
        self.signal_attempts(Signal::CONT);
        self.signal(Signal::CONT);
    }

    /// Kills the node and its child processes when it is no longer needed.
    pub(crate) fn end(&mut self) {
        self.kill();
        self.signal_attempts(Signal::KILL);
    }

    /// Sends a signal to the supervisors and steps of an agent.
    pub(crate) fn signal_attempts(&self, signal: Signal) {
        if self.role == Role::Agent {
            tree::signal_processes_of(&self.data_dir(), signal);
        }
    }
}

/// The server beside a keeper. It lives as long as the suite, so only the keeper's rules can stop a client.
fn accept_clients(network: &File) -> std::io::Result<()> {
    // SAFETY: the descriptor is open, and only this thread moves.
    check(unsafe { libc::setns(network.as_raw_fd(), libc::CLONE_NEWNET) })?;
    TcpListener::bind(("0.0.0.0", lease::PORT))?.incoming().for_each(drop);
    Ok(())
}

/// Makes the command enter the node's network, see the node's boot id, and die with the suite.
fn enter_node(command: &mut Command, network: Option<&File>, boot: Option<&Path>) {
    let network = network.map(|network| network.as_raw_fd());
    let boot = boot.filter(|_| network.is_some());
    let boot = boot
        .map(|path| std::ffi::CString::new(path.as_os_str().as_encoded_bytes()).expect("a path without NUL"));
    let enter = move || {
        // SAFETY: numbers only.
        check(unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) })?;
        if let Some(network) = network {
            // SAFETY: the descriptor is open: its file lives as long as the node.
            check(unsafe { libc::setns(network, libc::CLONE_NEWNET) })?;
        }
        if let Some(boot) = &boot {
            // SAFETY: numbers, and texts that end with NUL and outlive the calls.
            unsafe {
                check(libc::unshare(libc::CLONE_NEWNS))?;
                let none = std::ptr::null();
                check(libc::mount(none, c"/".as_ptr(), none, libc::MS_REC | libc::MS_SLAVE, none.cast()))?;
                let place = c"/proc/sys/kernel/random/boot_id".as_ptr();
                check(libc::mount(boot.as_ptr(), place, none, libc::MS_BIND, none.cast()))?;
            }
        }
        Ok(())
    };
    // SAFETY: between fork and exec it makes system calls only, and allocates nothing.
    unsafe { command.pre_exec(enter) };
}

fn check(result: libc::c_int) -> std::io::Result<()> {
    if result == 0 { Ok(()) } else { Err(std::io::Error::last_os_error()) }
}
