//! Child processes that end with the benchmark, and ports for them.

use std::fs::File;
use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::BenchArgs;
use crate::parent_death::kill_with_parent;

/// A child process. It is killed when this is dropped, or when the benchmark dies.
pub(crate) struct Process(pub(crate) Child);

impl Process {
    pub(crate) fn spawn(command: &mut Command) -> io::Result<Process> {
        kill_with_parent(command);
        command.spawn().map(Process)
    }

    /// Starts a coordinator, an agent or a keeper.
    pub(crate) fn spawn_baton(command: &[String], log: &Path) -> io::Result<Process> {
        let log = File::options().create(true).append(true).open(log)?;
        let mut baton = Command::new(&command[0]);
        baton.args(&command[1..]).env("BATON_LOG", "warn");
        Process::spawn(baton.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A coordinator, an agent or a keeper.
pub(crate) struct BatonProcess {
    pub(crate) command: Vec<String>,
    pub(crate) log: PathBuf,
    pub(crate) process: Process,
}

impl BatonProcess {
    pub(crate) fn start(
        bench: &BenchArgs,
        dir: &Path,
        (kind, region): (&str, &str),
        name: &str,
        flags: &[&str],
    ) -> anyhow::Result<BatonProcess> {
        let data = dir.join(format!("{kind}-{name}"));
        let log = data.with_extension("log");
        let baton = bench.binary.display().to_string();
        let mut command = vec![baton, kind.into(), "--region".into(), region.into()];
        command.extend(["--data-dir".into(), data.display().to_string()]);
        command.extend(flags.iter().map(|flag| (*flag).to_owned()));
        Ok(BatonProcess { process: Process::spawn_baton(&command, &log)?, command, log })
    }
}

/// Different addresses on loopback that are free now.
pub(crate) fn free_addresses(count: usize) -> io::Result<Vec<String>> {
    let held: Vec<_> = (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<_, _>>()?;
    held.iter().map(|listener| Ok(listener.local_addr()?.to_string())).collect()
}
