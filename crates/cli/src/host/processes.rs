//! The processes of a host, with their flags and their units.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use baton_identity::folder::Folder;
use baton_plan::shell::quoted;

use super::layout::Layout;
use crate::failure::{Failure, io};

/// The agent starts and stops servers, and installs their boot guards.
const AS_ROOT: &str = "[Service]\nUser=root\nGroup=root\n";
pub(crate) const AS_ROOT_FILE: &str = "/etc/systemd/system/baton-agent.service.d/host.conf";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Process {
    Coordinator,
    Keeper,
    Agent,
}

impl Process {
    pub(crate) const ALL: [Process; 3] = [Process::Coordinator, Process::Keeper, Process::Agent];

    pub(crate) fn command(self) -> &'static str {
        match self {
            Process::Coordinator => "server",
            Process::Keeper => "keeper",
            Process::Agent => "agent",
        }
    }

    pub(crate) fn unit(self) -> String {
        format!("baton-{}", self.command())
    }

    pub(crate) fn flags_file(self) -> String {
        format!("{}.env", self.command())
    }

    fn variable(self) -> String {
        format!("BATON_{}_FLAGS", self.command().to_uppercase())
    }
}

pub(crate) fn systemctl(words: &[&str]) -> Result<(), Failure> {
    run(Command::new("systemctl").args(words))
}

fn run(command: &mut Command) -> Result<(), Failure> {
    let program = command.get_program().display().to_string();
    let done = command.stdin(Stdio::null()).output().map_err(io(format!("cannot run {program}")))?;
    match done.status.success() {
        true => Ok(()),
        false => Err(Failure::internal(format!(
            "{program} has failed: {}",
            String::from_utf8_lossy(&done.stderr).trim()
        ))
        .hint("correct that, and repeat the command")),
    }
}

impl Layout {
    /// Whether systemd runs here, and has the units of the package.
    pub(crate) fn has_units(&self) -> bool {
        self.prefix.is_none()
            && Path::new("/run/systemd/system").is_dir()
            && systemctl(&["cat", &Process::Keeper.unit()]).is_ok()
    }

    /// Other variables in the file stay, apart from the sample of `BATON_SERVERS`.
    pub(super) fn write_flags(&self, process: Process, flags: &str) -> Result<(), Failure> {
        let (file, variable) = (process.flags_file(), process.variable());
        let old = self.etc().read(&file).unwrap_or_default();
        let is_kept = |line: &&str| {
            !line.trim().is_empty()
                && ["#", &variable, "BATON_SERVERS"].iter().all(|start| !line.starts_with(start))
        };
        let own = format!(
            "{variable}=\"{flags} --certs {}\"",
            quoted(&self.certs(process).path().to_string_lossy())
        );
        Ok(self.etc().write(
            &file,
            &Vec::from_iter(old.lines().filter(is_kept).chain([own.as_str(), ""])).join("\n"),
        )?)
    }

    /// The arguments for a shell that start a process without systemd.
    pub(crate) fn arguments(&self, process: Process) -> Result<String, Failure> {
        let text = self.etc().read(&process.flags_file())?;
        let flags = text
            .lines()
            .find_map(|line| line.strip_prefix(&process.variable()))
            .unwrap_or_default()
            .trim_matches(['=', '"']);
        Ok(format!(
            "{} --data-dir {} {flags}",
            process.command(),
            quoted(&self.data(process).to_string_lossy())
        ))
    }

    pub(crate) fn start(&self, process: Process) -> Result<(), Failure> {
        let give =
            |user: &str, folder: Folder| run(Command::new("chown").args(["-R", user]).arg(folder.path()));
        match process {
            Process::Coordinator => give("baton:", self.certs(process))?,
            Process::Keeper => give("baton-keeper:", self.certs(process))?,
            Process::Agent => {
                let file = Path::new(AS_ROOT_FILE);
                let write = || {
                    fs::create_dir_all(file.with_file_name(""))?;
                    fs::write(file, AS_ROOT)?;
                    fs::set_permissions(file, fs::Permissions::from_mode(0o644))
                };
                write().map_err(io(format!("cannot write {AS_ROOT_FILE}")))?;
            }
        }
        systemctl(&["enable", &process.unit()])?;
        // A keeper must not get a permit before it is certain to start at the next boot.
        run(Command::new("sync").args(["--file-system", "/etc/systemd/system"]))?;
        systemctl(&["start", "--no-block", &process.unit()])
    }
}
