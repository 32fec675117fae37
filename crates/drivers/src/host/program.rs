//! Runs the programs of a server, with none of the agent's secrets and settings.

use std::env;
use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};

use super::owner;
use super::process::Process;
use crate::call::Values;
use crate::runtime::wait_until;

/// The last two let the agent find the processes of an attempt.
const INHERITED: [&str; 6] = ["PATH", "LANG", "TZ", "LD_LIBRARY_PATH", "BATON_TOKEN", "BATON_AGENT_HOME"];

pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    let ((name, home), mut command) = (owner::account(), Command::new(program));
    command.env_clear().envs(INHERITED.into_iter().filter_map(|name| Some((name, env::var_os(name)?))));
    command.env("HOME", home).env("USER", name).stdin(Stdio::null());
    command
}

/// The id of a process that carries out a verb with these values, and outlasts the agent.
pub(crate) fn detach(driver: &str, verb: &str, values: &Values) -> Result<u32> {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("baton").args(["driver", driver, verb]).process_group(0);
    command.env_clear().envs(detached_variables(values)).env("BATON_OUTPUT", "/dev/null");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    Ok(owner::as_agent(|| command.spawn()).with_context(|| format!("cannot start `{verb}`"))?.id())
}

/// Whether `detach` would start the same process again. It would not after an upgrade, or with a new password.
pub(crate) fn is_current(process: Process, values: &Values) -> bool {
    let variables = process.variables();
    let has_value = |(name, value): (&String, &String)| variables.get(name) == Some(value);
    // In a container, even root may lack the right to read its variables.
    variables.is_empty() || process.runs_own_file() && detached_variables(values).all(has_value)
}

fn detached_variables(values: &Values) -> impl Iterator<Item = (&String, &String)> {
    const KEPT: [&str; 5] = ["PATH", "BATON_SERVICE", "PGPASSWORD", "REDISCLI_AUTH", "MYSQL_PWD"];
    values.0.iter().filter(|(name, _)| name.starts_with("BATON_PARAM_") || KEPT.contains(&name.as_str()))
}

/// A program in `bin`, or else in the agent's `PATH`, or where packages put servers.
pub(crate) fn find(bin: &str, names: &[&str]) -> Result<PathBuf> {
    let path = format!("{bin}:{}:/usr/sbin:/usr/libexec", env::var("PATH").unwrap_or_default());
    let directories = path.split(':').map(Path::new).filter(|directory| directory.is_absolute());
    let mut candidates = directories.flat_map(|directory| names.iter().map(|name| directory.join(name)));
    candidates.find(|file| file.is_file()).with_context(|| {
        format!("the agent finds no program {}; give the service `with: {{bin: …}}`", names.join(" or "))
    })
}

/// The output of a program that succeeds, in English.
pub(crate) fn read(command: &mut Command) -> Result<String> {
    let name = command.get_program().display().to_string();
    let done = command.env("LC_ALL", "C").output().with_context(|| format!("cannot run {name}"))?;
    match String::from_utf8_lossy(&done.stderr).trim() {
        _ if done.status.success() => Ok(String::from_utf8_lossy(&done.stdout).trim_end().to_owned()),
        "" => bail!("{name} has failed: {}", done.status),
        reason => bail!("{reason}"),
    }
}

/// Runs a program that prints into the log of the step. An error of `watch` ends it.
pub(crate) fn run(command: &mut Command, mut watch: impl FnMut(Process) -> Result<()>) -> Result<()> {
    let name = command.get_program().display().to_string();
    let mut child = command.spawn().with_context(|| format!("cannot run {name}"))?;
    let process = Process(child.id().cast_signed());
    let watched = wait_until(|| Ok(child.try_wait()?.is_some() || watch(process).map(|()| false)?));
    if watched.is_err() {
        process.kill_with_descendants();
    }
    let status = child.wait()?;
    watched?;
    ensure!(status.success(), "{name} has failed");
    Ok(())
}
