//! The environment in which a test runs. As root and with the necessary tools, the suite restarts itself in its own
//! network, mount and pid namespaces. They disappear with its first process, and the machine's network is never
//! touched. Otherwise the cluster runs on the loopback device, and faults that need more are skipped with an
//! explanation.

mod cgroup;

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};

use anyhow::Context as _;

/// The variable that marks the process inside the sandbox.
const SANDBOX_VARIABLE: &str = "BATON_JEPSEN_INSIDE";
const TOOLS: [&str; 5] = ["unshare", "ip", "nft", "mkfs.ext4", "mount"];

/// Where the cluster is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Sandbox {
    /// In namespaces of its own.
    Isolated,
    /// On the loopback device, for the given reason.
    Loopback(String),
}

/// The path of a program on this machine.
pub(crate) fn find_program(program: &str) -> Option<std::path::PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(["/usr/sbin".into(), "/sbin".into()]);
    folders.map(|folder| folder.join(program)).find(|path| path.is_file())
}

/// Runs a program and waits for it.
///
/// # Errors
/// If the program fails. The error contains its stderr.
pub(crate) fn run_program(program: &str, arguments: &[&str]) -> anyhow::Result<String> {
    let path = find_program(program).with_context(|| format!("{program} is not installed"))?;
    let output = Command::new(path).args(arguments).output()?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::bail!("{program} {}: {}", arguments.join(" "), stderr.trim())
}

/// Runs a command of `baton`. If it fails, the error contains `what` and its stderr.
pub(crate) fn require_success(mut command: Command, what: &str) -> anyhow::Result<()> {
    let output = command.stdin(Stdio::null()).output()?;
    anyhow::ensure!(output.status.success(), "`{what}`: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(())
}

/// The reason why namespaces cannot be created, if there is one.
fn obstacle() -> Option<String> {
    if !rustix::process::geteuid().is_root() {
        return Some("namespaces need root".into());
    }
    let missing: Vec<_> = TOOLS.into_iter().filter(|tool| find_program(tool).is_none()).collect();
    if !missing.is_empty() {
        return Some(format!("{} not installed", missing.join(", ")));
    }
    let tried = run_program("unshare", &["-n", "-m", "-p", "-f", "true"]);
    tried.err().map(|error| format!("namespaces cannot be made: {error}"))
}

/// Restarts the suite inside new namespaces. Returns if it is already inside, or if namespaces are not available.
///
/// # Errors
/// If the namespaces cannot be prepared.
pub(crate) fn enter() -> anyhow::Result<Sandbox> {
    match std::env::var(SANDBOX_VARIABLE).as_deref() {
        Ok("init") => anyhow::bail!("{SANDBOX_VARIABLE} is set from outside: unset it"),
        Ok(_) => {
            prepare()?;
            return Ok(Sandbox::Isolated);
        }
        Err(_) => {}
    }
    if let Some(why) = obstacle() {
        return Ok(Sandbox::Loopback(why));
    }
    let mut command = Command::new(find_program("unshare").context("unshare is not installed")?);
    command.args(["-n", "-m", "-p", "-f", "--kill-child", "--mount-proc", "--"]);
    command.arg(std::env::current_exe()?).args(std::env::args_os().skip(1)).env(SANDBOX_VARIABLE, "init");
    // The binary is already built, and cargo cannot build inside the namespaces.
    command.env_remove("CARGO");
    Err(command.exec()).context("the suite cannot be started again inside of namespaces")
}

fn prepare() -> anyhow::Result<()> {
    // What is unmounted here is unmounted for the nodes as well, which have mounts of their own.
    run_program("mount", &["--make-rshared", "/"])?;
    // Everything that the tools keep under /run, and the members' disks, live in memory and vanish.
    run_program("mount", &["-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run"])?;
    std::fs::create_dir_all("/run/netns")?;
    run_program("ip", &["link", "set", "lo", "up"])?;
    Ok(())
}

/// Whether this process is the first inside of its namespaces, which only starts the suite and
/// takes care of orphans.
pub(crate) fn is_init() -> bool {
    std::env::var(SANDBOX_VARIABLE).is_ok_and(|role| role == "init")
}

/// Runs as the init process of the namespaces: starts the suite, reaps orphans, and cleans up.
///
/// # Errors
/// If the suite cannot be started.
pub(crate) fn run_init() -> anyhow::Result<ExitCode> {
    // Cgroups are global. Without its own, this cluster's agents would collide with those of another cluster.
    let cgroup = cgroup::Cgroup::enter();
    let mut command = Command::new(std::env::current_exe()?);
    let suite = command.args(std::env::args_os().skip(1)).env(SANDBOX_VARIABLE, "suite").spawn()?;
    let code = reap_until_exit(suite.id() as i32)?;
    // SAFETY: the call takes only numbers. It signals every other process in this namespace.
    unsafe { libc::kill(-1, libc::SIGKILL) };
    while rustix::process::wait(rustix::process::WaitOptions::empty()).is_ok() {}
    if let Some(cgroup) = cgroup {
        cgroup.leave();
    }
    Ok(code)
}

fn reap_until_exit(suite: i32) -> anyhow::Result<ExitCode> {
    loop {
        match rustix::process::wait(rustix::process::WaitOptions::empty()) {
            Ok(Some((pid, status))) if pid.as_raw_nonzero().get() == suite => {
                return Ok(ExitCode::from(status.exit_status().map_or(2, |code| code as u8)));
            }
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// The path of libfaketime, if it is installed.
pub(crate) fn faketime() -> Option<std::path::PathBuf> {
    let folders = ["/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64", "/usr/lib"];
    let library = |folder: &str| Path::new(folder).join("faketime/libfaketimeMT.so.1");
    folders.into_iter().map(library).find(|path| path.is_file())
}
