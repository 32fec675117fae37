//! The lines that keep the unit of a server from starting without its keeper. A boot clears the keeper's rules from the kernel.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use baton_plan::finding::{BOOT_GUARD, Finding, FindingKind};

use super::owner::{as_agent, is_agent_root};
use super::unit::{Unit, ask};
use super::{files, program};
use crate::call::Values;
use crate::findings::when;

const UNITS: &str = "/etc/systemd/system";
const FILE: &str = "baton-keeper.conf";
const KEEPER: &str = "baton-keeper.service";

pub(crate) fn finding(unit: &Unit) -> Result<Option<Finding>> {
    let text = format!(
        "after a boot, {} could start without its keeper; Baton adds a guard once the keeper protects the service",
        unit.0
    );
    Ok(when(!unit.property("ExecStartPre")?.contains("keeper check"), FindingKind::Risk, BOOT_GUARD, &text))
}

/// A server that restarts read-only does no harm without a guard, so it gets one only where Baton can install that.
pub(crate) fn optional_finding(values: &Values, unit: Option<&Unit>) -> Result<Option<Finding>> {
    Ok(unit.map(finding).transpose()?.flatten().filter(|_| working_check(values.service()).is_ok()))
}

/// The command of a guard, if it would let the server start now.
fn working_check(service: &str) -> Result<String> {
    ensure!(is_agent_root(), "the agent does not run as root");
    let start = Unit(KEEPER.to_owned()).property("ExecStart")?;
    let path = start
        .split_whitespace()
        .find_map(|word| word.strip_prefix("path="))
        .with_context(|| format!("this host has no {KEEPER}"))?;
    as_agent(|| program::read(program::command(path).args(["keeper", "check", service])))?;
    Ok(format!("{path} keeper check {service}"))
}

pub(crate) fn install(values: &Values, unit: Option<Unit>) -> Result<()> {
    let (Some(Unit(name)), service) = (unit, values.service()) else { return Ok(()) };
    let check = working_check(service).with_context(|| {
        format!(
            "give {name} `ExecStartPre=+/usr/bin/baton keeper check {service}`, as in the manual's by-hand.md"
        )
    })?;
    let text = format!(
        "# `baton service delete {service}` removes this file.\n[Unit]\nWants={KEEPER}\nAfter={KEEPER}\n[Service]\nExecStartPre=+{check}\n"
    );
    let directory = Path::new(UNITS).join(format!("{name}.d"));
    as_agent(|| {
        fs::create_dir_all(&directory)?;
        files::write(&directory.join(FILE), text.as_bytes())?;
        fs::set_permissions(directory.join(FILE), Permissions::from_mode(0o644))?;
        files::sync(UNITS.as_ref())
    })?;
    ask(&["daemon-reload"]).map(drop)
}

/// The text without the guard of this service. `None` if it has none.
fn without_guard(text: &str, service: &str) -> Option<String> {
    let is_guard = |line: &str| {
        line.trim_start().starts_with("ExecStartPre")
            && line
                .split_once(" keeper check ")
                .is_some_and(|(_, rest)| rest.split_whitespace().any(|word| word == service))
    };
    text.lines().any(is_guard).then(|| text.split_inclusive('\n').filter(|line| !is_guard(line)).collect())
}

/// Also those that a person has written, each with its other lines.
fn guard_files(service: &str) -> impl Iterator<Item = (PathBuf, String)> {
    files::matching(&format!("{UNITS}/*.service.d/*.conf")).filter_map(move |file| {
        let rest = without_guard(&fs::read_to_string(&file).ok()?, service)?;
        Some((file, rest))
    })
}

/// The units that have the guard of a service.
pub fn units(service: &str) -> Vec<String> {
    guard_files(service)
        .filter_map(|(file, _)| Some(file.parent()?.file_stem()?.to_str()?.to_owned()))
        .collect()
}

/// Removes the guards of a service, if this process may. One that stays lets the server start for as long as Baton is installed.
///
/// # Errors
/// If a file cannot be changed.
pub fn remove(service: &str) -> Result<()> {
    let found = as_agent(|| Vec::from_iter(guard_files(service)));
    for (file, rest) in found.into_iter().filter(|_| is_agent_root()) {
        as_agent(|| {
            if file.ends_with(FILE) { files::unlink(&file) } else { files::write(&file, rest.as_bytes()) }
        })?;
        ask(&["daemon-reload"])?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::without_guard;

    #[test]
    fn only_the_guard_of_the_service_leaves_a_file() {
        let text = "[Service]\r\nExecStartPre=/bin/true\r\n ExecStartPre=+/usr/bin/baton keeper check shop\r\nNice=1";
        assert_eq!(without_guard(text, "shop").unwrap(), "[Service]\r\nExecStartPre=/bin/true\r\nNice=1");
        assert_eq!(without_guard(text, "sho"), None);
    }
}
