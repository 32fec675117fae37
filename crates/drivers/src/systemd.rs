//! The driver `systemd`: an application that is a unit.

use std::path::Path;

use anyhow::Result;
use baton_plan::finding::Finding;
use baton_plan::finding::FindingKind::{Risk, Unfit};

use crate::call::{Outputs, Values};
use crate::exit::refuse;
use crate::fields::Fields;
use crate::findings::{self, about, when};
use crate::host::unit::Unit;
use crate::runtime::wait_until;

const PROPERTIES: &str =
    "LoadState,ActiveState,SubState,TriggeredBy,ExecStart,RootDirectory,RootImage,RefuseManualStart";

pub(crate) fn perform(verb: &str, values: &Values) -> Result<Outputs> {
    let unit = Unit(values.get("unit").to_owned());
    let describe = || unit.properties(PROPERTIES);
    match verb {
        "status" => return Ok(vec![("role", role(&describe()?)?.to_owned())]),
        "examine" => {
            let found = examine(&unit.0, &describe()?, unit.is_manageable(), |program| program.exists());
            return Ok(findings::outputs(values, found));
        }
        "start" => {
            let is_successor = values.get("host") != values.get("primary-host");
            if is_successor && describe()?.get("ActiveState") == "deactivating" {
                unit.kill();
            }
            unit.start()?;
        }
        "stop" => {
            unit.begin_stop()?;
            wait_until(|| Ok(matches!(describe()?.get("ActiveState"), "inactive" | "failed")))?;
        }
        _ => refuse!("the driver systemd has no command {verb:?}; upgrade this agent"),
    }
    Ok(Outputs::new())
}

fn role(unit: &Fields) -> Result<&'static str> {
    Ok(match unit.require("ActiveState")? {
        "active" | "reloading" | "refreshing" => "primary",
        "inactive" | "failed" | "deactivating" => "stopped",
        // It has crashed, and systemd waits before the next try.
        _ if unit.get("SubState").starts_with("auto-restart") => "stopped",
        _ => "starting",
    })
}

fn examine(name: &str, unit: &Fields, is_manageable: bool, exists: impl Fn(&Path) -> bool) -> Vec<Finding> {
    let state = unit.get("LoadState");
    if state != "loaded" {
        return vec![Finding::new(
            Unfit,
            "unit",
            &format!("the unit {name} is {state}; install it, and run `systemctl daemon-reload`"),
        )];
    }
    let has_own_root = !unit.get("RootDirectory").is_empty() || !unit.get("RootImage").is_empty();
    let program = unit.get("ExecStart").split_once("path=").and_then(|(_, rest)| rest.split(" ;").next());
    let missing = program.filter(|path| !has_own_root && path.starts_with('/') && !exists(path.as_ref()));
    let triggers = unit.get("TriggeredBy").split_whitespace().map(str::to_owned).collect();
    [
        when(
            !is_manageable,
            Unfit,
            "rights",
            &format!("the agent may not start and stop {name}; run it as root"),
        ),
        when(
            unit.get("RefuseManualStart") == "yes",
            Unfit,
            "unit",
            &format!("{name} has RefuseManualStart; name the unit that starts it"),
        ),
        missing.map(|path| {
            Finding::new(Unfit, "program", &format!("{name} runs {path}, which does not exist; install it"))
        }),
        about(Risk, "triggers", triggers, |names| {
            format!("{names} would start {name} again after Baton has stopped it; disable that")
        }),
    ]
    .into_iter()
    .flatten()
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_between_two_crashes_is_stopped() {
        for (changes, expected) in [
            ("ActiveState=active; SubState=running", "primary"),
            ("ActiveState=activating; SubState=start", "starting"),
            ("ActiveState=activating; SubState=auto-restart", "stopped"),
            ("ActiveState=deactivating; SubState=stop", "stopped"),
            ("ActiveState=failed; SubState=failed", "stopped"),
        ] {
            assert_eq!(role(&Fields::default().with(changes)).unwrap(), expected, "{changes}");
        }
        assert!(role(&Fields::default()).is_err());
    }

    #[test]
    fn a_unit_that_could_not_start_or_stay_stopped_has_a_finding() {
        for (changes, expected) in [
            ("", &[][..]),
            ("LoadState=masked", &["unit"]),
            ("ExecStart={ path=/gone ;argv[]=/gone }", &["program"]),
            ("ExecStart={ path=/gone ;argv[]=/gone }; RootDirectory=/srv/shop", &[]),
            ("TriggeredBy=shop.socket", &["triggers"]),
        ] {
            let unit = Fields::default()
                .with("LoadState=loaded; ExecStart={ path=/shop ;argv[]=/shop }")
                .with(changes);
            let found = examine("shop", &unit, true, |path| path == Path::new("/shop"));
            assert_eq!(Vec::from_iter(found.iter().map(|one| one.name.as_str())), expected, "{changes}");
        }
    }
}
