//! Faults. Each exists only as long as this process holds something that the kernel takes back when the process ends,
//! so there is no code that reverts one.
//!
//! `network` cuts and delays traffic with the rules of `os/nftables`, `load` occupies processors and memory, `disk` fills a
//! file system, `kill` ends a process, and `freeze` holds it.

mod disk;
mod freeze;
mod kill;
mod load;
mod network;

use std::os::fd::OwnedFd;
use std::time::Duration;
use std::{env, fs, thread};

use baton_plan::native::MAX_FAULT_MS;
use serde::Deserialize;

use super::call::NativeCall;
use super::result::ActionResult;
use crate::attempt::{Action, Assignment, Call};
use crate::config::Config;
use crate::os::host::boottime_ns;

/// Variables that the agent sets for a fault: the kinds that its host permits, and the coordinators' addresses.
const FAULTS_VARIABLE: &str = "BATON_FAULTS";
const COORDINATORS_VARIABLE: &str = "BATON_COORDINATORS";

/// How long after its time a fault ends by itself, in case its supervisor is frozen.
const OVERTIME_MS: u64 = 5000;
const CLOCK_INTERVAL: Duration = Duration::from_millis(200);

/// The keys of `fault` in a step template. A missing key is empty.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Params {
    kind: String,
    to: String,
    port: String,
    how: String,
    delay: String,
    cpus: String,
    memory: String,
    path: String,
    leave: String,
    pid_file: String,
    signal: String,
}

/// Adds what only the agent knows to the assignment of a fault. `members` are the addresses that the leader has named.
pub(crate) fn add_fault_limits(assignment: &mut Assignment, config: &Config, members: &[String]) {
    if matches!(assignment.action, Action::Lasting { call: Call::Native { .. }, .. }) {
        let coordinators = [&config.servers, members].concat();
        assignment.environment.insert(FAULTS_VARIABLE.into(), config.faults.join(","));
        assignment.environment.insert(COORDINATORS_VARIABLE.into(), coordinators.join(","));
    }
}

/// Injects the fault, and holds it until the process is ended. An error means that nothing was injected.
pub(super) fn perform(params: &Params, call: &NativeCall) -> Result<ActionResult, String> {
    let variable = |name: &str| env::var(name).unwrap_or_default();
    let is_drill = variable("BATON_DRILL") == "true";
    let lasts_ms = authorize(&params.kind, call.lasts_ms, is_drill, &variable(FAULTS_VARIABLE))?;
    if let Err(result) = call.check_may_act() {
        return Ok(result);
    }
    let table = format!("baton-fault-{}", call.token);
    let _held: Option<OwnedFd> = match params.kind.as_str() {
        "cut" => Some(network::cut(params, &table, &variable(COORDINATORS_VARIABLE))?),
        "slow" => Some(network::slow(params, &table, &variable(COORDINATORS_VARIABLE))?),
        "disk-full" => Some(disk::fill(params, call.attempt.path())?),
        "load" => load::start(params).map(|()| None)?,
        "kill" => kill::send_signal(params).map(|()| None)?,
        "freeze" => freeze::hold(params).map(|()| None)?,
        other => {
            return Err(format!("this agent knows no fault `{other}`; is it older than the coordinators?"));
        }
    };
    let until_ns = boottime_ns() + (lasts_ms + OVERTIME_MS) * 1_000_000;
    if let Err(error) = fs::write(call.attempt.output(), "ready=true\n") {
        return Ok(ActionResult::Failed(format!("cannot record that the fault is in place: {error}")));
    }
    while boottime_ns() < until_ns {
        freeze::release_dead();
        thread::sleep(CLOCK_INTERVAL);
    }
    Ok(ActionResult::done([]))
}

/// Returns how long the fault lasts. The host repeats the checks of the plan, because it bears the damage.
fn authorize(kind: &str, lasts_ms: Option<u64>, is_drill: bool, permitted: &str) -> Result<u64, String> {
    let lasts_ms = lasts_ms.filter(|ms| *ms <= MAX_FAULT_MS).ok_or("a fault needs `lasts` of at most 15m")?;
    if !is_drill {
        return Err("a fault runs only in a drill".into());
    }
    if !permitted.split(',').any(|one| one == kind) {
        return Err(format!(
            "this host does not permit the fault `{kind}`; to permit it, add `faults = [\"{kind}\"]` to the agent's \
             configuration file"
        ));
    }
    Ok(lasts_ms)
}

/// Parses bytes such as `4096` or `512Mi`. An empty text is zero.
fn parse_size(text: &str) -> Result<u64, String> {
    let units = [("Ki", 10), ("Mi", 20), ("Gi", 30), ("Ti", 40)];
    let with_unit = units.into_iter().find_map(|(unit, shift)| Some((text.strip_suffix(unit)?, shift)));
    let (number, shift) = with_unit.unwrap_or((if text.is_empty() { "0" } else { text }, 0));
    let bytes = number.parse::<u64>().ok().and_then(|number| number.checked_mul(1 << shift));
    bytes.ok_or_else(|| format!("`{text}` is not a size; write one like `512Mi`"))
}

/// Whether the process runs Baton, of this release or of another.
fn is_baton(pid: i32) -> bool {
    let Ok(program) = fs::read_link(format!("/proc/{pid}/exe")) else { return false };
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    name.trim_end_matches(" (deleted)") == "baton" || env::current_exe().is_ok_and(|own| own == program)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_needs_a_drill_a_limit_and_the_permission_of_the_host() {
        assert_eq!(authorize("cut", Some(MAX_FAULT_MS), true, "load,cut"), Ok(MAX_FAULT_MS));
        let refusal =
            |kind, lasts_ms, is_drill, permitted| authorize(kind, lasts_ms, is_drill, permitted).unwrap_err();
        assert!(refusal("cut", None, true, "cut").contains("`lasts`"));
        assert!(refusal("cut", Some(MAX_FAULT_MS + 1), true, "cut").contains("15m"));
        assert!(refusal("cut", Some(1), false, "cut").contains("only in a drill"));
        assert!(refusal("cut", Some(1), true, "").contains("does not permit"));
        assert!(refusal("kill", Some(1), true, "cut,load").contains("does not permit"));
    }

    #[test]
    fn sizes_have_binary_units() {
        assert_eq!(["", "0", "4096", "2Ki", "1Gi"].map(parse_size), [0, 0, 4096, 2048, 1 << 30].map(Ok));
        for text in ["Mi", "1M", "-1", "1.5Gi", "99999999999Ti"] {
            assert!(parse_size(text).is_err(), "{text}");
        }
    }
}
