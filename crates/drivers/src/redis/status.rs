//! The verb `status`.

use anyhow::Result;

use super::examine::require_setup;
use super::mark::Mark;
use super::session::Session;
use super::side::Side;
use crate::call::Outputs;
use crate::failure::{Cause, has_cause};
use crate::host::daemon::Daemon;
use crate::lineage;
use crate::monitor::Activity;

pub(super) fn status(side: &Side) -> Result<Outputs> {
    or_absent(side, of_running(side))
}

/// The answer of a server that runs, or else the role of one that does not.
pub(super) fn or_absent(side: &Side, answer: Result<Outputs>) -> Result<Outputs> {
    match answer {
        Err(error) if has_cause(&error, &[Cause::Starting]) => Ok(vec![("role", "starting".to_owned())]),
        Err(error) if has_cause(&error, &[Cause::Absent]) => {
            let address = side.values.address()?;
            side.status_without_socket(&address, &Session::remote(side, &address))
        }
        answer => answer,
    }
}

pub(super) fn activity(session: &mut Session) -> Result<Option<Activity>> {
    let is_primary =
        session.ask::<String>(&["INFO", "replication"])?.lines().any(|line| line == "role:master");
    Ok(Some(if is_primary { Activity::Writes } else { Activity::Replicates }))
}

fn of_running(side: &Side) -> Result<Outputs> {
    let session = &mut Session::local(side)?;
    // Baton changes nothing in a server that it cannot manage.
    if !side.data().join(lineage::FILE).exists() {
        require_setup(side, session)?;
    }
    let mark = Mark::read(side, session)?;
    side.guard_restarts();
    // A copy keeps its plain connection when the service changes to TLS.
    let follows = mark.follows
        && (side.values.get("tls").is_empty()
            || session
                .ask::<Vec<String>>(&["CONFIG", "GET", "tls-replication"])?
                .pop()
                .is_some_and(|value| value == "yes"));
    let mut outputs = vec![
        ("role", if mark.is_primary { "primary" } else { "standby" }.to_owned()),
        ("lineage", mark.lineage),
        ("position", mark.position.to_string()),
        ("follows", follows.to_string()),
        ("committed", mark.committed.to_string()),
    ];
    outputs.extend(mark.has_restarted.then(|| ("rescuable", writes_in_files(side).to_owned())));
    Ok(outputs)
}

/// The former process may not have had the `appendfsync always` of the file. With `everysec`, it has postponed writes during a sync.
fn writes_in_files(side: &Side) -> &'static str {
    let is_set = |name: &str, value: &str| side.directives.get(name).eq_ignore_ascii_case(value);
    if is_set("appendonly", "yes") && !is_set("appendfsync", "no") { "most" } else { "none" }
}
