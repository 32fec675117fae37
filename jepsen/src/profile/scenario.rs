//! A test that a profile runs in a process of its own.

use std::path::Path;
use std::process::Command;

/// Name, workloads, nemeses, seconds.
pub(super) type Scenario<'a> = (&'a str, &'a str, &'a str, u64);

/// The command that runs it.
pub(super) fn command(scenario: Scenario, seed: u64, binary: &Path, store: &Path) -> anyhow::Result<Command> {
    let (name, workloads, nemeses, seconds) = scenario;
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["test", "--name", name, "--workload", workloads, "--nemesis", nemeses]);
    command.args(["--time-limit", &format!("{seconds}s"), "--seed", &seed.to_string()]);
    command.arg("--binary").arg(binary).arg("--store").arg(store);
    Ok(command)
}
