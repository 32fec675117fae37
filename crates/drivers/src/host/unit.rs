//! The unit of systemd that runs a server.

use std::path::Path;
use std::process::{Child, Command};

use anyhow::{Context, Result};

use super::owner::{as_agent, is_agent_root};
use super::program::{command, read};

pub(crate) struct Unit(pub(crate) String);

pub(crate) fn has_systemd() -> bool {
    Path::new("/run/systemd/system").is_dir()
}

fn ask(words: &[&str]) -> Result<String> {
    as_agent(|| read(command("systemctl").args(words)))
}

/// The properties of all loaded services, and of the installed ones with this pattern. An empty line follows each.
pub(crate) fn describe_all(pattern: &str) -> Result<String> {
    // This fails if nothing matches.
    let installed = ask(&["list-unit-files", "--no-legend", pattern]).unwrap_or_default();
    let names = installed
        .lines()
        .filter_map(|line| line.split_whitespace().next())
        .filter(|name| !name.contains("@."));
    ask(&Vec::from_iter(
        ["show", "-p", "Id,Type,Environment,ExecStart", "*.service"].into_iter().chain(names),
    ))
}

impl Unit {
    pub(crate) fn property(&self, name: &str) -> Result<String> {
        ask(&["show", "--value", "-p", name, &self.0])
    }

    /// Users' rules for sudo have exactly these words.
    const START: &[&str] = &["start"];
    const STOP: &[&str] = &["stop", "--no-block"];

    fn command(&self, flag_of_sudo: &str, words: &[&str]) -> Command {
        let mut command = command(if is_agent_root() { "systemctl" } else { "sudo" });
        if !is_agent_root() {
            command.args([flag_of_sudo, "systemctl"]);
        }
        command.args(words).arg(&self.0);
        command
    }

    pub(crate) fn is_manageable(&self) -> bool {
        is_agent_root()
            || [Unit::START, Unit::STOP].iter().all(|words| read(&mut self.command("-nl", words)).is_ok())
    }

    pub(crate) fn begin_start(&self) -> Result<Child> {
        as_agent(|| self.command("-n", Unit::START).spawn())
            .with_context(|| format!("cannot start {}", self.0))
    }

    pub(crate) fn begin_stop(&self) -> Result<()> {
        as_agent(|| read(&mut self.command("-n", Unit::STOP))).map(drop)
    }

    pub(crate) fn has_boot_guard(&self) -> Result<bool> {
        Ok(self.property("ExecStartPre")?.contains("keeper check"))
    }
}
