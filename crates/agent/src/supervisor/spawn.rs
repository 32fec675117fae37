//! Starts the process of a step, or explains why it cannot be started.

mod environment;
mod fork;
mod interpreter;
mod limits;
mod tether;

use std::env;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use rustix::process::Pid;

use super::action_end::ActionEnd;
use crate::os::cgroup::Cgroup;
use interpreter::missing_interpreter;
use limits::MAX_TEXT_LEN;
use tether::Tether;

pub(super) use environment::Environment;

/// The step's process. Its exit decides the outcome.
pub(super) struct Child {
    pub(super) pid: Pid,
    pub(super) stdout: OwnedFd,
    pub(super) stderr: OwnedFd,
    _tether: Option<Tether>,
}

/// Executes `argv` in a process group of its own, which dies with this process. `first` is true for the first process
/// of an attempt. With `is_tethered`, the whole group dies with this process, or when the child is dropped.
pub(super) fn spawn(
    argv: &[String],
    environment: &Environment,
    cgroup: Option<&Cgroup>,
    first: bool,
    is_tethered: bool,
) -> Result<Child, ActionEnd> {
    let Some((program, arguments)) = argv.split_first() else {
        return Err(ActionEnd::NotExecuted { code: 126, reason: "the command is empty".into() });
    };
    if let Some((number, argument)) = (0..).zip(argv).find(|(_, argument)| argument.len() > MAX_TEXT_LEN) {
        let has_file = environment.variables.iter().any(|(name, _)| name == "BATON_OUTPUTS_FILE");
        let advice = match has_file {
            true => "an output of that length can be read from the file that BATON_OUTPUTS_FILE names",
            false => "pass less",
        };
        let length = argument.len();
        let reason = format!(
            "argument {number} of {program} has {length} bytes, and Linux takes {MAX_TEXT_LEN} at most; {advice}"
        );
        return Err(ActionEnd::NotExecuted { code: 126, reason });
    }
    start(program, arguments, environment, cgroup, is_tethered).map_err(|error| {
        match first && is_shortage(&error) {
            true => ActionEnd::NotStarted {
                reason: format!("the host lacks the resources to start a process: {error}"),
            },
            false => explain_failure(program, environment, &error),
        }
    })
}

/// Returns the child, or why it could not execute the program. Nothing can fail after the program has started, so every
/// child is watched.
fn start(
    program: &str,
    arguments: &[String],
    environment: &Environment,
    cgroup: Option<&Cgroup>,
    is_tethered: bool,
) -> io::Result<Child> {
    let ((stdout, stdout_writer), (stderr, stderr_writer)) = (io::pipe()?, io::pipe()?);
    rustix::io::ioctl_fionbio(&stdout, true)?;
    rustix::io::ioctl_fionbio(&stderr, true)?;
    let mut command = Command::new(program);
    // The child inherits the supervisor's standard input, which is /dev/null.
    command.args(arguments).process_group(0).stdout(stdout_writer).stderr(stderr_writer);
    for name in &environment.withheld {
        command.env_remove(name);
    }
    command.envs(environment.variables.iter().map(|(name, value)| (name, value)));
    let tether = is_tethered.then(|| Tether::attach(&mut command)).transpose()?;
    let pid = fork::spawn(command, cgroup.and_then(Cgroup::open))?;
    Ok(Child { pid, stdout: stdout.into(), stderr: stderr.into(), _tether: tether })
}

/// The system lacked processes, memory or descriptors. This says nothing about the program, and may be over soon.
fn is_shortage(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EAGAIN | libc::ENOMEM | libc::EMFILE | libc::ENFILE))
}

/// Uses the exit codes of a shell: 127 for a missing program, 126 for one that cannot be executed.
fn explain_failure(program: &str, environment: &Environment, error: &io::Error) -> ActionEnd {
    let code = if error.kind() == io::ErrorKind::NotFound { 127 } else { 126 };
    let missing = (code == 127).then(|| missing_interpreter(&find_program(program, environment)?)).flatten();
    let reason = format!("{program} cannot be executed: {}", missing.unwrap_or_else(|| error.to_string()));
    ActionEnd::NotExecuted { code, reason }
}

/// The file of a program, on the step's own `PATH`.
fn find_program(program: &str, environment: &Environment) -> Option<PathBuf> {
    if program.contains('/') {
        return Some(program.into());
    }
    let given = environment.variables.iter().find(|(name, _)| name == "PATH").map(|(_, path)| path.clone());
    let path = given.or_else(|| env::var_os("PATH"))?;
    env::split_paths(&path).map(|directory| directory.join(program)).find(|file| file.is_file())
}
